/** Sign-outs, revocation, reset OTPs and per-account limits on SQLite and on the in-memory model of Cassandra. */

import { STORES } from '../../support/stores.ts';
import { describeAccountLimits } from './account-limits-conformance.ts';
import { describeResetOtp } from './reset-otp-conformance.ts';
import { describeRevocation } from './revocation-conformance.ts';
import { describeSignOut } from './sign-out-conformance.ts';

for (const { name, open } of STORES) {
  describeSignOut(name, open);
  describeRevocation(name, open);
  describeResetOtp(name, open);
  describeAccountLimits(name, open);
}

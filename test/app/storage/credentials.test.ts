/** Sign-outs and per-account limits on SQLite and on the in-memory model of Cassandra. */

import { STORES } from '../../support/stores.ts';
import { describeAccountLimits } from './account-limits-conformance.ts';
import { describeSignOut } from './sign-out-conformance.ts';

for (const { name, open } of STORES) {
  describeSignOut(name, open);
  describeAccountLimits(name, open);
}

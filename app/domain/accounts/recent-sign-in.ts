/** The limit on a sign-in's age, which the dbwriter enforces and the account page anticipates. */

import { MINUTE_MS } from '../../platform/durations.ts';

/** How long after entering the password a session may change security settings. */
export const RECENT_SIGN_IN_MS = 10 * MINUTE_MS;

/** Commands for an account's Firefox Sync data on our own storage service. */

import * as z from 'zod';
import { userKeyed } from '../../platform/user-keyed.ts';
import { ending, hawkProof, passwordInput, passwordRefusals, requestContext, TYPED } from './values.ts';

/** Some or all of the data is on an external storage node. */
const elsewhere = ending('elsewhere', {});

export const syncDataCommands = {
  /**
   * Returns the size of each collection. This read is a command because only dbwriters may query a user's data, and
   * only with that user's signed request.
   */
  measureSyncData: {
    input: z.strictObject({ proof: hawkProof, request: requestContext }),
    outcome: z.discriminatedUnion('outcome', [
      ending('measured', { collections: userKeyed(z.string(), z.int().nonnegative()).describe('bytes') }),
      elsewhere,
      ending('invalid-token', {}),
    ]),
  },
  /** Deletes all of the account's Sync data. Signed-in devices upload their copies again. */
  deleteSyncData: {
    input: z.strictObject({ ...passwordInput, request: requestContext }),
    newer: TYPED,
    outcome: z.discriminatedUnion('outcome', [
      ending('deleted', {}),
      elsewhere,
      ending('locked', {}),
      ...passwordRefusals,
    ]),
  },
} as const;

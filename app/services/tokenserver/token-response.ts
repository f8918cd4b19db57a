/** The schema of a successful token response. */

import * as z from 'zod';

/** Every field is required by at least one client. */
export const tokenResponse = z.strictObject({
  id: z.string().describe('the token, used as the Hawk id in requests to the storage node'),
  key: z.string().describe('the Hawk key, used as a string without decoding'),
  uid: z.int().describe("the user's numeric id on the storage node"),
  api_endpoint: z.string().describe("the URL of the user's storage"),
  duration: z.int().describe('seconds until the token expires'),
  hashalg: z.literal('sha256').describe('the Hawk hash algorithm'),
  hashed_fxa_uid: z.string().length(32).describe('a pseudonymous user id, used only in metrics'),
  node_type: z.string().nullable().describe("the storage node's software, if known"),
});
export type TokenResponse = z.infer<typeof tokenResponse>;

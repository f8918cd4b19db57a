/** Looks up a password forgot token that a client sends in the body of a request, as part of an OTP. */

import { normalizeEmail } from '../domain/accounts/email-address.ts';
import type { Hex } from '../domain/accounts/hex.ts';
import { storedTokenId } from '../domain/accounts/sealing.ts';
import { deriveToken } from '../domain/accounts/tokens.ts';
import { type LiveToken, liveDecodedToken } from './live-tokens.ts';
import type { AccountReader, Requester } from './ports.ts';
import type { OneTimeToken } from './token-codec.ts';

const KIND = 'passwordForgotToken';

/** @returns undefined unless the token is valid and belongs to the account of `email` */
export async function findForgotToken(
  reader: Pick<AccountReader, 'oneTimeTokenWithAccount'>,
  { token, email, request, now }: { token: Hex; email: string; request: Requester; now: number },
): Promise<LiveToken<OneTimeToken<typeof KIND>> | undefined> {
  const { tokenId } = deriveToken(KIND, Buffer.from(token, 'hex'));
  const lookup = await reader.oneTimeTokenWithAccount(KIND, storedTokenId(tokenId.toString('hex')), request);
  const live = liveDecodedToken(KIND, lookup, { now });
  return live !== undefined && normalizeEmail(live.account.email) === normalizeEmail(email) ? live : undefined;
}

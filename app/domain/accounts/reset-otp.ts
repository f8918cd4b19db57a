/**
 * The one-time password (OTP) of a reset, for clients that ask for a code instead of opening a link.
 *
 * It is the link's token followed by the link's code. A short OTP would need a limit on tries, and an attacker could
 * use up those tries to keep the owner from resetting the password.
 */

import type { Hex } from './hex.ts';

interface ResetSecrets {
  readonly token: Hex;
  readonly code: Hex;
}

const OTP = /^([0-9a-f]{64})([0-9a-f]{32})$/;

export function formatResetOtp({ token, code }: ResetSecrets): Hex {
  return token + code;
}

/** Parses a pasted OTP or reset link. Ignores white space, because mail clients wrap long lines. */
export function parseResetOtp(pasted: string): ResetSecrets | undefined {
  const text = pasted.replace(/\s/g, '');
  const query = URL.parse(text)?.searchParams;
  const otp = query === undefined ? text : `${query.get('token')}${query.get('code')}`;
  const [, token, code] = OTP.exec(otp.toLowerCase()) ?? [];
  return token === undefined || code === undefined ? undefined : { token, code };
}

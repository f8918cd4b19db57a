/** An authenticator app, written independently of the server's code, and enrollment with it. */

import { createHmac } from 'node:crypto';
import type { AccountsClient } from '../../app/client/client.ts';

const bytes = (value: bigint | number, size: number) => Buffer.from(value.toString(16).padStart(2 * size, '0'), 'hex');

/** @param secret base32, with or without spaces */
export function totpKey(secret: string): Buffer {
  const digits = [...secret.replaceAll(' ', '')].map((letter) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(letter));
  const key = digits.reduce((value, digit) => value * 32n + BigInt(digit), 0n);
  return bytes(key, 20);
}

export function totpCode(secret: string, now = Date.now()): string {
  const mac = createHmac('sha1', totpKey(secret))
    .update(bytes(Math.floor(now / 30_000), 8))
    .digest();
  return `00000${mac.readUInt32BE(mac.readUInt8(19) % 16) % 2 ** 31}`.slice(-6);
}

/** Turns on two-step authentication, which uses up the code of the time `now`. */
export async function enroll(client: AccountsClient, sessionToken: string, now = Date.now) {
  const { secret } = await client.createTotp(sessionToken);
  await client.verifySessionCode(sessionToken, totpCode(secret, now()));
  return { secret, backupCodes: (await client.replaceBackupCodes(sessionToken)) as [string, string, ...string[]] };
}

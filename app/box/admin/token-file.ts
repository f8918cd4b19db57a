/**
 * The admin token, and the one-time link that reveals it. The file holds only their hashes. It is outside `secrets`, so
 * that no backup contains it and no restore revives a replaced token.
 */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { join } from 'node:path';
import * as z from 'zod';
import { sha256 } from '../../platform/crypto/hmac.ts';
import { HOUR_MS } from '../../platform/durations.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret, SecretUnavailable } from '../../platform/settings/secrets.ts';
import { withFileLock } from '../data-folder/file-lock.ts';

export const ADMIN_TOKEN_FILE = 'admin-token.json';
const LINK_LIFETIME_MS = HOUR_MS;
const SECRET_BYTES = 32;

const hexHash = z.string().regex(/^[0-9a-f]{64}$/);
const tokenFileSchema = z.object({
  token: z.object({ hash: hexHash, hasSignedIn: z.boolean() }).optional(),
  link: z.object({ hash: hexHash, createdAt: z.int() }).optional(),
});
type TokenFile = z.infer<typeof tokenFileSchema>;

export interface SetupLink {
  readonly url: string;
  readonly expiresAt: number;
}

interface LinkOptions {
  /** The public URL of the box. */
  readonly publicUrl: string;
  readonly now: number;
}

export function adminUrlOf(publicUrl: string): string {
  return `${publicUrl}/admin`;
}

export function createSecret(): string {
  return randomBytes(SECRET_BYTES).toString('hex');
}

/** A fast hash is enough, because every secret has 256 random bits. */
export function hashOf(secret: string): string {
  return sha256(secret).toString('hex');
}

/** Creates a link, which replaces the previous one, unless the operator has signed in. @throws SecretUnavailable */
export async function offerSetupLink(folder: string, options: LinkOptions): Promise<SetupLink | undefined> {
  return withTokenFile(folder, async ({ token }) =>
    token?.hasSignedIn === true ? undefined : writeLink(folder, token, options),
  );
}

/** Revokes the token, and so all sessions, even if the file is damaged. @returns the link to a new token */
export function resetToken(folder: string, options: LinkOptions): Promise<SetupLink> {
  return withFileLock(join(folder, ADMIN_TOKEN_FILE), () => writeLink(folder, undefined, options));
}

/** Consumes a link's code, and creates the token. @returns undefined if the code is wrong, used or expired */
export async function revealToken(folder: string, code: string, now: number): Promise<string | undefined> {
  // A clock that was set back must not extend the link's lifetime.
  const isValid = ({ link }: TokenFile) =>
    link !== undefined && matches(link.hash, code) && Math.abs(now - link.createdAt) < LINK_LIFETIME_MS;
  // Check before locking, so that strangers cannot keep the lock busy.
  if (!isValid(await readTokenFile(folder))) return undefined;
  return withTokenFile(folder, async (file) => {
    if (!isValid(file)) return undefined;
    const token = createSecret();
    await writeTokenFile(folder, { token: { hash: hashOf(token), hasSignedIn: false } });
    return token;
  });
}

/** Whether this is the admin token. Its first use revokes any link. */
export async function acceptToken(folder: string, typed: string): Promise<boolean> {
  const { token } = await readTokenFile(folder);
  if (token === undefined || !matches(token.hash, typed)) return false;
  if (token.hasSignedIn) return true;
  return withTokenFile(folder, async (file) => {
    if (file.token?.hash !== token.hash) return false;
    await writeTokenFile(folder, { token: { hash: token.hash, hasSignedIn: true } });
    return true;
  });
}

export async function readTokenHash(folder: string): Promise<string | undefined> {
  return (await readTokenFile(folder)).token?.hash;
}

function matches(hash: string, secret: string): boolean {
  return timingSafeEqual(Buffer.from(hash), Buffer.from(hashOf(secret)));
}

async function writeLink(
  folder: string,
  token: TokenFile['token'],
  { publicUrl, now }: LinkOptions,
): Promise<SetupLink> {
  const code = createSecret();
  await writeTokenFile(folder, { token, link: { hash: hashOf(code), createdAt: now } });
  // Browsers send no fragment, so the code stays out of the proxy's log.
  return { url: `${adminUrlOf(publicUrl)}#code=${code}`, expiresAt: now + LINK_LIFETIME_MS };
}

/** Holds the lock, so that a sign-in cannot write back a token that a command has just revoked. */
function withTokenFile<Result>(folder: string, change: (file: TokenFile) => Promise<Result>): Promise<Result> {
  return withFileLock(join(folder, ADMIN_TOKEN_FILE), async () => change(await readTokenFile(folder)));
}

async function readTokenFile(folder: string): Promise<TokenFile> {
  try {
    return await readJsonSecret(`file:${join(folder, ADMIN_TOKEN_FILE)}`, tokenFileSchema);
  } catch (error) {
    const { message, cause } = error as Error;
    if ((cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') return {};
    throw new SecretUnavailable(`${message}. For a new admin token, run \`picl-idp admin reset-token\``, { cause });
  }
}

function writeTokenFile(folder: string, file: TokenFile): Promise<void> {
  return writeSecretFile(join(folder, ADMIN_TOKEN_FILE), JSON.stringify(file), { replace: true });
}

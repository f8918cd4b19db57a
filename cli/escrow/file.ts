/** The escrow key pair, and the escrow file: a compact JWE (RFC 7516) that any JOSE library can decrypt. */

import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { CompactEncrypt, compactDecrypt } from 'jose';
import * as z from 'zod';
import { writeSecretFile } from '../../app/platform/settings/secret-file.ts';
import { decodeText, parseUserJson } from '../../app/platform/settings/user-json.ts';
import { tryParseJson } from '../../app/platform/text/json-depth.ts';

const HEADER = { alg: 'ECDH-ES+A256KW', enc: 'A256GCM' };
const CURVE = { kty: 'OKP', crv: 'X25519' } as const;
/** Tells a public key from the private one, which has the same length. */
const PUBLIC_KEY_PREFIX = 'x25519:';
/** The secrets of the largest environment take less than a tenth of this. */
const FILE_BYTES_MAX = 16 * 2 ** 20;

const privateKeySchema = z.object({ kty: z.literal('OKP'), crv: z.literal('X25519'), x: z.string(), d: z.string() });
type PrivateKey = z.infer<typeof privateKeySchema>;

const escrowSchema = z.object({
  format: z.literal(1),
  environment: z.string(),
  /** The environment's `accountsName`. */
  host: z.string(),
  exportedAt: z.iso.datetime(),
  /** The values, by name without the environment's prefix. */
  secrets: z.record(z.string(), z.unknown()),
});
export type Escrow = z.infer<typeof escrowSchema>;

/** Writes a new private key as a JWK. @returns the public key, in the form of `backups.escrowKey`. */
export async function createKeyFile(path: string): Promise<string> {
  const jwk = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' });
  await writeNewFile(path, JSON.stringify(jwk));
  return PUBLIC_KEY_PREFIX + jwk.x;
}

export async function writeEscrowFile(path: string, escrow: Escrow, publicKey: string): Promise<void> {
  const encrypted = await new CompactEncrypt(Buffer.from(JSON.stringify(escrow)))
    .setProtectedHeader(HEADER)
    .encrypt({ ...CURVE, x: publicKey.slice(PUBLIC_KEY_PREFIX.length) });
  await writeNewFile(path, encrypted);
}

/** @throws Error that says which of the two files is wrong, and never includes a secret. */
export async function readEscrowFile(path: string, keyPath: string): Promise<Escrow> {
  const key = await readKeyFile(keyPath);
  const algorithms = { keyManagementAlgorithms: [HEADER.alg], contentEncryptionAlgorithms: [HEADER.enc] };
  const { plaintext } = await compactDecrypt(await readJwe(path), key, algorithms).catch((cause: unknown) => {
    const reasons = 'it is damaged, is not an escrow file, or was encrypted to another key';
    throw new Error(`cannot decrypt ${path} with the key for ${PUBLIC_KEY_PREFIX}${key.x}: ${reasons}`, { cause });
  });
  const { data: escrow } = escrowSchema.safeParse(tryParseJson(Buffer.from(plaintext).toString()));
  if (escrow === undefined) throw new Error(`${path} has an unknown format: use the release that exported it`);
  return escrow;
}

async function readKeyFile(path: string): Promise<PrivateKey> {
  const text = await readCopiedText(path);
  const refusal = `--key: got ${path}, allowed: a file that npx picl-idp escrow keygen wrote`;
  let value: unknown;
  try {
    value = parseUserJson(text);
  } catch (cause) {
    throw new Error(`${refusal}. With its whitespace removed, it is not valid JSON`, { cause });
  }
  const { data: key } = privateKeySchema.safeParse(value);
  if (key === undefined) throw new Error(refusal);
  if (publicPartOf(key) !== key.x) throw new Error(`${path} has a typing error: its fields "d" and "x" do not match`);
  return key;
}

/** Derives the field `x` from `d`. @returns undefined if the key is invalid */
function publicPartOf(key: PrivateKey): string | undefined {
  try {
    return createPublicKey(createPrivateKey({ key, format: 'jwk' })).export({ format: 'jwk' }).x;
  } catch {
    return undefined;
  }
}

async function readJwe(path: string): Promise<string> {
  const jwe = (await readCopiedText(path)).replace(/^"(.*)"$/, '$1');
  const [stray] = /[^\w.-]/u.exec(jwe) ?? [];
  if (stray === undefined) return jwe;
  throw new Error(`${path} has the character ${JSON.stringify(stray)}, so it was changed, or is not an escrow file`);
}

/**
 * Both files are kept offline, and may have been printed or pasted. This undoes wrapped lines, typographic quotes and a
 * trailing comma, none of which the originals have.
 */
async function readCopiedText(path: string): Promise<string> {
  const { size } = await stat(path);
  if (size > FILE_BYTES_MAX) throw new Error(`${path}: got ${size} bytes, allowed: at most ${FILE_BYTES_MAX}`);
  const text = await readFile(path)
    .then(decodeText)
    .catch((cause: unknown) => {
      throw new Error(`cannot read ${path}`, { cause });
    });
  return text
    .replace(/\s/g, '')
    .replace(/[“”„«»]/g, '"')
    .replace(/,(?=\}|$)/g, '');
}

/** An existing file may be the only copy of a key. */
async function writeNewFile(path: string, text: string): Promise<void> {
  await writeSecretFile(path, `${text}\n`, { replace: false }).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'EEXIST')
      throw new Error(`${path} already exists, and is never overwritten: choose another name`);
    throw new Error(`cannot write ${path}`, { cause });
  });
}

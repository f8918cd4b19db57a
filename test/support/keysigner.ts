/** A test keysigner with a frozen clock, and a helper that signs requests to it as a webhead does. */

import type { FastifyInstance } from 'fastify';
import { createRateLimit } from '../../app/platform/concurrency/rate-limit.ts';
import { writeHawkHeader } from '../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash } from '../../app/platform/hawk/mac.ts';
import { createKeysignerServer, type KeysignerServerOptions } from '../../app/services/keysigner/server.ts';
import type { SigningKeys } from '../../app/services/keysigner/signing-keys.ts';
import { SILENT } from './store-fixture.ts';

export const NOW = 1_700_000_000_000;
export const SECRET = { id: 'webhead-2', key: 'cd'.repeat(32) };
export const PREVIOUS_SECRET = { id: 'webhead-1', key: 'ef'.repeat(32) };
const KEYSIGNER_ORIGIN = 'http://keysigner.internal:8080';

export const REQUEST = {
  uid: 'a0a1a2a3a4a5a6a7a8a9aaabacadaeaf',
  email: 'andré@example.org',
  generation: 1_600_000_000_001,
  lastAuthAt: 1_650_000_000,
  keysChangedAt: 1_600_000_000_000,
  deviceId: 'b0b1b2b3b4b5b6b7b8b9babbbcbdbebf',
  publicKey: { algorithm: 'RS', n: '1234567890', e: '65537' },
  durationMs: 21_600_000,
};

/** @param changes overrides the defaults, which have generous limits. `lines` collects the log output. */
export function keysignerServer(
  keys: SigningKeys,
  { lines = [], ...changes }: Partial<KeysignerServerOptions> & { lines?: string[] } = {},
): FastifyInstance {
  const write = (line: object) => void lines.push(JSON.stringify(line));
  return createKeysignerServer({
    log: Object.assign(Object.create(SILENT), { info: write, warn: write, error: write }),
    keys,
    tokenKeys: keys,
    issuer: 'https://accounts.example:9000',
    domain: 'accounts.example:9000',
    maxDurationMs: 21_600_000,
    url: KEYSIGNER_ORIGIN,
    webheadSecrets: { current: SECRET, previous: PREVIOUS_SECRET },
    perUid: limitOf(1000),
    perCaller: limitOf(1000),
    signaturesMax: 10,
    now: () => NOW,
    drainMs: 0,
    ...changes,
  });
}

/** Allows exactly `burst` requests, because the frozen clock never refills the bucket. */
export function limitOf(burst: number) {
  return createRateLimit({ burst, perMinute: burst, keysMax: 10, now: () => NOW });
}

/** Sends a Hawk-signed request as a webhead does. */
export async function callKeysigner(
  app: FastifyInstance,
  body: string | object,
  changes: { method?: 'GET' | 'POST'; url?: string; requestId?: string } = {},
) {
  const { method = 'POST', url = '/v1/certificates' } = changes;
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const ts = NOW / 1000;
  const nonce = 'n';
  const hash = method === 'GET' ? hawkPayloadHash('', '') : hawkPayloadHash('application/json', text);
  const artifacts = { ts, nonce, method, resource: url, host: 'keysigner.internal', port: 8080, hash };
  const mac = hawkMac(Buffer.from(SECRET.key, 'hex'), artifacts);
  const response = await app.inject({
    method,
    url,
    headers: {
      authorization: writeHawkHeader({ id: SECRET.id, ts, nonce, hash, mac }),
      ...(method === 'GET' ? {} : { 'content-type': 'application/json' }),
      ...(changes.requestId === undefined ? {} : { 'x-request-id': changes.requestId }),
    },
    ...(method === 'GET' ? {} : { payload: text }),
  });
  return { status: response.statusCode, body: response.json(), headers: response.headers };
}

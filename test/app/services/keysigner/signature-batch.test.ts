/** Tests that each request in a signing batch is validated, limited and logged individually. */

import { describe, expect, test } from '@jest/globals';
import { createLogger } from '../../../../app/platform/log/log.ts';
import { SigningUnavailable, signingKeysInMemory } from '../../../../app/services/keysigner/signing-keys.ts';
import { callKeysigner, keysignerServer, limitOf, REQUEST } from '../../../support/keysigner.ts';
import { RFC_KEY_SET } from '../../../support/rfc7515-key.ts';

const keys = signingKeysInMemory(RFC_KEY_SET);
const GROUPS = { url: '/v1/signatures' };
const OTHER_UID = 'ff'.repeat(16);
const TOKEN_REQUEST = {
  uid: REQUEST.uid,
  clientId: '5882386c6d801776',
  scope: 'profile',
  sessionStoredId: 'ab'.repeat(32),
  generation: REQUEST.generation,
  keysChangedAt: REQUEST.keysChangedAt,
  lifeSeconds: 3600,
};
const certificate = (changes = {}) => ({ path: '/v1/certificates', body: { ...REQUEST, ...changes } });
const accessToken = { path: '/v1/access-tokens', body: TOKEN_REQUEST };

const statusesOf = ({ body }: { body: { answers: { statusCode: number }[] } }) =>
  body.answers.map(({ statusCode }) => statusCode);

test('a batched request gets the same response as a single one, independent of the others', async () => {
  const app = keysignerServer(keys);
  const alone = [certificate(), certificate({ durationMs: 21_600_001 }), certificate({ uid: 'zz' })];
  const answers = [];
  for (const { body } of alone) {
    const answer = await callKeysigner(app, body);
    answers.push({ statusCode: answer.status, body: answer.body });
  }
  const requests = [...alone, { path: '/v1/keys', body: {} }, { path: '__proto__', body: {} }, accessToken];
  const unknown = { statusCode: 404, body: { error: 'no such route' } };
  const signed = { statusCode: 200, body: { accessToken: expect.stringMatching(/^eyJ[\w.-]+$/) } };
  expect(await callKeysigner(app, { requests }, GROUPS)).toMatchObject({
    status: 200,
    body: { answers: [...answers, unknown, unknown, signed] },
  });
});

test('each batched signature counts against its account and is logged', async () => {
  const lines: string[] = [];
  const app = keysignerServer(keys, { lines, perUid: limitOf(1) });
  const requests = [certificate(), accessToken, certificate({ uid: OTHER_UID })];
  const answer = await callKeysigner(app, { requests }, GROUPS);
  expect(statusesOf(answer)).toEqual([200, 429, 200]);
  expect(answer.body.answers[1].body).toEqual({ retryAfter: 60 });
  const recorded = lines.map((line) => JSON.parse(line)).map(({ audit, uid }) => `${audit} ${uid}`);
  expect(recorded.toSorted()).toEqual([
    `certificate-signed ${REQUEST.uid}`,
    `certificate-signed ${OTHER_UID}`,
    `signature-refused ${REQUEST.uid}`,
  ]);
});

test('each batched signature is logged with its own request id', async () => {
  const lines: string[] = [];
  const log = createLogger({ service: 'keysigner', write: (line) => void lines.push(line) });
  const requests = [certificate(), certificate({ uid: OTHER_UID }), accessToken];
  await callKeysigner(keysignerServer(keys, { log }), { requests }, { ...GROUPS, requestId: 'a-1,,b-2' });
  const recorded = lines.map((line) => JSON.parse(line)).map(({ uid, audit, requestId }) => [uid, audit, requestId]);
  expect(recorded).toHaveLength(3);
  expect(recorded).toContainEqual([REQUEST.uid, 'certificate-signed', 'a-1']);
  expect(recorded).toContainEqual([OTHER_UID, 'certificate-signed', expect.stringMatching(/^[0-9a-f]{20}-/)]);
  expect(recorded).toContainEqual([REQUEST.uid, 'access-token-signed', 'b-2']);
});

test('each batched signature counts against the caller and concurrency limits', async () => {
  const requests = Array.from({ length: 3 }, (_, index) => certificate({ uid: `${index}`.repeat(32) }));
  const limited = keysignerServer(keys, { perCaller: limitOf(2) });
  expect(statusesOf(await callKeysigner(limited, { requests }, GROUPS))).toEqual([200, 200, 429]);
  const slow = { ...keys, sign: async (input: string) => keys.sign(input) };
  const busy = keysignerServer(slow, { signaturesMax: 2 });
  const answer = await callKeysigner(busy, { requests }, GROUPS);
  expect([answer.status, ...statusesOf(answer)]).toEqual([503, 200, 200, 503]);
});

test('an unavailable key fails only its own requests and sets the batch status to 503', async () => {
  const broken = { ...keys, sign: () => Promise.reject(new SigningUnavailable('KMS did not sign')) };
  const app = keysignerServer(broken, { tokenKeys: keys });
  const answer = await callKeysigner(app, { requests: [certificate(), accessToken] }, GROUPS);
  expect([answer.status, ...statusesOf(answer)]).toEqual([503, 503, 200]);
});

describe('rejects a whole batch', () => {
  test.each([
    ['that is empty', { requests: [] }],
    ['of more than eight', { requests: Array.from({ length: 9 }, () => certificate()) }],
    ['that is malformed', certificate()],
  ])('%s', async (_name, body) => expect((await callKeysigner(keysignerServer(keys), body, GROUPS)).status).toBe(400));
});

test('a batch fits eight maximum-size requests', async () => {
  const numbers = Object.fromEntries(['n', 'e', 'y', 'p', 'q', 'g'].map((name) => [name, '1'.repeat(1300)]));
  const longest = certificate({ email: 'é'.repeat(255), publicKey: { algorithm: 'DS', ...numbers } });
  const requests = Array.from({ length: 8 }, () => longest);
  expect(statusesOf(await callKeysigner(keysignerServer(keys), { requests }, GROUPS))).toEqual(Array(8).fill(200));
});

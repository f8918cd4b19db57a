/** Tests that every route that an internal API registers requires a valid signature, unless it is listed as public. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import {
  ASSIGNMENT_COMMANDS,
  COMMANDS,
  NODE_COMMANDS,
  OPERATOR_COMMANDS,
} from '../../../app/dbwriter-protocol/table.ts';
import { writeHawkHeader } from '../../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash } from '../../../app/platform/hawk/mac.ts';
import { writeSecretFile } from '../../../app/platform/settings/secret-file.ts';
import { type PairSecrets, readPairSecrets } from '../../../app/platform/settings/secrets.ts';
import { createDbwriterServer, defineCaller } from '../../../app/services/dbwriter/server.ts';
import {
  type BoxServices,
  openBoxServices,
  type RecordedServer,
  type Route,
  recordRoutes,
} from '../../support/box-services.ts';
import { NOW, PREVIOUS_SECRET } from '../../support/keysigner.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { NODE, openStorageService, type StorageService } from './syncstorage/support/storage-service.ts';

const PUBLIC_ROUTES = /^(GET|HEAD) \/(|__lbheartbeat__|__heartbeat__|__version__)$/;
const SERVICE_URL = 'http://service.internal:8080';

const isPublic = ({ method, url }: Route) => PUBLIC_ROUTES.test(`${method} ${url}`);
/** These routes take a user's token instead of a service's signature. */
const isSyncApi = ({ url }: Route) => url.startsWith('/1.5/:uid');

type Secret = PairSecrets['current'];
interface Target extends RecordedServer {
  readonly secret: Secret;
}

let now = NOW;
let box: BoxServices;
let storage: StorageService;
let targets: Record<'dbwriter' | 'replicated dbwriter' | 'keysigner' | 'storage service', Target>;

/** Gives a pair of services a previous secret, as a rotation does. */
async function addPreviousSecret(reference: string): Promise<PairSecrets> {
  const secrets = { ...(await readPairSecrets(reference)), previous: PREVIOUS_SECRET };
  await writeSecretFile(reference.replace('file:', ''), JSON.stringify(secrets), { replace: true });
  return secrets;
}

beforeAll(async () => {
  jest.spyOn(Date, 'now').mockImplementation(() => now);
  box = await openBoxServices();
  const toDbwriter = await addPreviousSecret(box.secrets.webheadToDbwriter);
  const toKeysigner = await addPreviousSecret(box.secrets.webheadToKeysigner);
  const toStorage = await addPreviousSecret(box.secrets.dbwriterToSyncstorage);
  const replicated = await recordRoutes(() =>
    createDbwriterServer({
      log: SILENT,
      url: SERVICE_URL,
      callers: { webhead: defineCaller(COMMANDS, { commands: { login: jest.fn() } as never, secrets: toDbwriter }) },
      role: { status: () => ({}) } as never,
      ping: async () => undefined,
      writesMax: 1,
      now: Date.now,
      drainMs: 0,
    }),
  );
  const serviceCalls = { url: SERVICE_URL, secrets: toStorage };
  const storageServer = await recordRoutes(() => openStorageService({ serviceCalls }));
  storage = storageServer.service;
  targets = {
    dbwriter: { ...(await box.start('dbwriter', { DBWRITER_URL: SERVICE_URL })), secret: toDbwriter.current },
    'replicated dbwriter': { ...replicated, secret: toDbwriter.current },
    keysigner: { ...(await box.start('keysigner', { KEYSIGNER_URL: SERVICE_URL })), secret: toKeysigner.current },
    'storage service': { ...storageServer, secret: toStorage.current },
  };
});
afterAll(async () => {
  jest.restoreAllMocks();
  await Promise.all([box.stop(), storage.close(), targets['replicated dbwriter'].app.close()]);
});

interface CallChanges {
  readonly secret?: Partial<Secret>;
  /** Replaces values that the signature covers. */
  readonly signed?: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** Appended to the URL after signing. */
  readonly query?: string;
  readonly body?: string;
  /** The signature's age when the call arrives. */
  readonly ageMs?: number;
}

function call(target: Target, { method, url }: Route, changes: CallChanges = {}) {
  const { body = ['GET', 'HEAD'].includes(method) ? '' : '[]', query = '', ageMs = 0 } = changes;
  const { id, key } = { ...target.secret, ...changes.secret };
  const resource = url.replace(':name', 'login').replace(/:\w+/g, '1');
  const hash = hawkPayloadHash(body && 'application/json', body);
  const request = { method, resource, host: 'service.internal', port: 8080 };
  const signed = { ...request, ts: NOW / 1000, nonce: 'n', hash, ...changes.signed };
  const authorization = writeHawkHeader({ ...signed, id, mac: hawkMac(Buffer.from(key, 'hex'), signed) });
  const headers = { authorization, 'content-type': 'application/json', ...changes.headers };
  now = NOW + ageMs;
  storage.clock.ms = now;
  return target.app.inject({ method, url: resource + query, headers, body });
}

describe.each([
  ['dbwriter', '/v1/commands/:name'],
  ['replicated dbwriter', '/v1/writer'],
  ['keysigner', '/v1/signatures'],
  ['storage service', '/v1/deletion'],
  ['storage service', '/v1/deletion-by-user'],
] as const)('the %s', (name, knownUrl) => {
  async function expectFromEachRoute(changes: CallChanges, status: RegExp, error?: string): Promise<void> {
    const routes = targets[name].routes.filter((route) => !isPublic(route) && !isSyncApi(route));
    expect(routes.map(({ url }) => url)).toContain(knownUrl);
    for (const route of routes) {
      const response = await call(targets[name], route, changes);
      expect([route, String(response.statusCode)]).toEqual([route, expect.stringMatching(status)]);
      if (error !== undefined && route.method !== 'HEAD') expect([route, response.json()]).toEqual([route, { error }]);
    }
  }

  test('serves its public routes, and reports an unknown one, without credentials', async () => {
    const { app, routes } = targets[name];
    const responses = await Promise.all(
      [...routes.filter(isPublic), { url: '/v1/x' }].map((route) => app.inject(route)),
    );
    expect(responses.map(({ statusCode }) => statusCode)).toEqual([...Array(8).fill(200), 404]);
  });

  // A 400 comes from the route itself, which expects another body.
  test.each<[string, CallChanges]>([
    ['the current secret', {}],
    ['the previous secret', { secret: PREVIOUS_SECRET }],
    ['a signature that is a minute old', { ageMs: 60_000 }],
    ['a signature that is a minute ahead', { ageMs: -60_000 }],
  ])('runs each internal route for a call with %s', (_what, changes) => expectFromEachRoute(changes, /200|400/));

  const otherHash = hawkPayloadHash('application/json', '[1]');
  const otherHost = { signed: { host: 'other.internal' }, headers: { host: 'other.internal:8080' } };
  test.each<[string, CallChanges, string]>([
    ['no credentials', { headers: { authorization: '' } }, 'no Hawk signature'],
    ['an unknown key id', { secret: { id: 'other-1' } }, 'unknown caller'],
    ['the key of another id', { secret: { key: PREVIOUS_SECRET.key } }, 'wrong signature'],
    ['a signature for another path', { signed: { resource: '/v1/other' } }, 'wrong signature'],
    ['a signature for another method', { signed: { method: 'PATCH' } }, 'wrong signature'],
    ['a signature for another host', otherHost, 'wrong signature'],
    ['a signature for another port', { signed: { port: 8081 } }, 'wrong signature'],
    ['an added query', { query: '?epoch=9' }, 'wrong signature'],
    ['a changed body', { signed: { hash: otherHash } }, 'wrong payload hash'],
    ['a removed body', { signed: { hash: otherHash }, body: '' }, 'wrong payload hash'],
    ['no payload hash', { signed: { hash: undefined } }, 'wrong payload hash'],
    ['a signature that is 1 ms too old', { ageMs: 60_001 }, 'clock differs by more than a minute'],
    ['a signature that is 1 ms too far ahead', { ageMs: -60_001 }, 'clock differs by more than a minute'],
  ])('rejects %s on each internal route', (_what, changes, error) => expectFromEachRoute(changes, /401/, error));

  test('rejects a wrong signature before it parses the body', () =>
    expectFromEachRoute({ secret: { key: PREVIOUS_SECRET.key }, body: '{' }, /401/, 'wrong signature'));

  test("rejects the secrets of the other services' callers on each internal route", async () => {
    for (const { secret } of Object.values(targets))
      if (secret !== targets[name].secret) await expectFromEachRoute({ secret }, /401/, 'unknown caller');
  });
});

describe('a caller of the dbwriter', () => {
  const TABLES = [
    ['webheadToDbwriter', Object.keys(COMMANDS)],
    ['tokenserverToDbwriter', ['settleUser', 'applyAccountEvent']],
    ['operatorToDbwriter', Object.keys({ ...NODE_COMMANDS, ...OPERATOR_COMMANDS })],
  ] as const;
  const allNames = [COMMANDS, ASSIGNMENT_COMMANDS, NODE_COMMANDS, OPERATOR_COMMANDS].flatMap(Object.keys);

  test.each(TABLES)('with the secret %s reaches only its own commands', async (pair, ownNames) => {
    const secret = (await readPairSecrets(box.secrets[pair])).current;
    const reached: string[] = [];
    for (const name of [...allNames, 'toString']) {
      const { statusCode } = await call(targets.dbwriter, { method: 'POST', url: `/v1/commands/${name}` }, { secret });
      if (statusCode !== 404) reached.push(`${name} ${statusCode}`);
    }
    expect(reached).toEqual(ownNames.map((name) => `${name} 400`));
  });
});

test('the keysigner has separate key sets for certificates and access tokens', async () =>
  expect((await call(targets.keysigner, { method: 'GET', url: '/v1/keys' })).json()).toMatchObject({
    keys: [{ kid: 'rfc7515-a2' }],
    tokenKeys: [{ kid: 'tokens' }],
  }));

describe('the storage service', () => {
  const post = (url: string, changes: CallChanges) =>
    call(targets['storage service'], { method: 'POST', url }, changes);
  const send = (url: string, input: object) => post(url, { body: JSON.stringify(input) });
  const userOf = (uid: number) => storage.user(uid, { fxa_uid: `owner-${uid}`, valid_at: NOW - 1 });
  const write = async (uid: number) => {
    storage.clock.ms += 10;
    return (await userOf(uid)('PUT', `/storage/tabs/a`, { body: { payload: 'x' } })).status;
  };
  const read = async (uid: number) => (await userOf(uid)('GET', '/storage/tabs/a')).status;

  test("serves no route of the Sync API without credentials, or with the dbwriter's", async () => {
    const target = targets['storage service'];
    const statuses = new Set<number>();
    for (const route of target.routes.filter(isSyncApi))
      for (const changes of [{}, { headers: { authorization: '' } }])
        statuses.add((await call(target, route, changes)).statusCode);
    expect(statuses).toEqual(new Set([401, 405]));
  });

  test.each([
    ['/v1/usage', 10, [200, 200]],
    ['/v1/deletion', 20, [404, 200]],
    ['/v1/revocation', 30, [200, 401]],
    ['/v1/token-revocation', 40, [401, 401]],
  ])('applies %s only to the named users, and to none if one is on another node', async (url, uid, expected) => {
    const otherUid = uid + 1;
    await Promise.all([uid, otherUid].map(write));
    const user = { uid, node: NODE };
    const foreignUser = { uid: otherUid, node: 'https://other.example' };
    expect((await send(url, { users: [user, foreignUser], before: NOW })).statusCode).toBe(409);
    expect([await read(uid), await write(uid)]).toEqual([200, 200]);
    expect((await send(url, { users: [user], before: NOW })).statusCode).toBe(200);
    expect([await read(uid), await write(uid)]).toEqual(expected);
    expect([await read(otherUid), await write(otherUid)]).toEqual([200, 200]);
  });

  test('rejects a token revocation without a time', async () =>
    expect((await send('/v1/token-revocation', { users: [{ uid: 1, node: NODE }] })).statusCode).toBe(400));
});

/** Runs the smoke test and `--environment dev` against a real production box with closed sign-up, behind a TLS proxy. */

import { createHash, randomUUID } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { getGlobalDispatcher } from 'undici';
import { withDbwriters } from '../../app/cli/dbwriter-target.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { checkDiscovery, checkSignInPage } from '../../app/probe/checks/browser.ts';
import type { Checks } from '../../app/probe/checks/checklist.ts';
import { checkedFetch } from '../../app/probe/checks/requests.ts';
import type { Operator, SmokeTarget } from '../../cli/smoke-test/access.ts';
import {
  type Attempt,
  checkExistingUser,
  createExistingUser,
  type ExistingUser,
  existingUser,
} from '../../cli/smoke-test/existing-user.ts';
import { runSmokeChecks, runSmokeTest, SMOKE_CHECKS } from '../../cli/smoke-test/smoke-test.ts';
import { type Environment, withKind } from '../../regions/schema.ts';
import { MIXES } from '../../regions/traffic.ts';
import { startBox } from '../../tools/rigs/box.ts';
import { dev } from '../fixtures/regions/dev.ts';
import { type Fault, startBoxProxy } from '../support/cli/box-proxy.ts';
import { EXISTING_USER_CHECKS } from '../support/cli/existing-user-checks.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { startSsmAccount } from '../support/cli/ssm-account.ts';

jest.setTimeout(300_000);
const cleanup = new AsyncDisposableStack();
let aws: Awaited<ReturnType<typeof startSsmAccount>>;
let environment: Environment;
let url: string;
/** The proxy's own responses, by path or by method and path. */
let faults: Record<string, Fault> = {};
let requests: string[] = [];
let email: string;

beforeAll(async () => {
  const proxy = await startBoxProxy(cleanup, (method, path) => {
    const route = path.replace(/^\/1\.5\/\d+/, '/1.5/UID');
    requests.push(`${method} ${route}`);
    const [routePath = ''] = route.split('?');
    return faults[`${method} ${routePath}`] ?? faults[routePath];
  });
  url = proxy.url;
  const { host } = new URL(url);
  environment = { ...withKind(dev), accountsName: host, tokensName: host };
  aws = await startSsmAccount(dev.account, cleanup);
  const box = await startBox({ isInMemory: true, parameters: proxy.boxParameters });
  cleanup.defer(async () => void (await box.stop()));
  aws.dataFolder = box.dataFolder;
});
beforeEach(() => {
  faults = {};
  requests = [];
  aws.instances = ['i-online'];
  // An address gets 100 authorization codes in 15 minutes. That is not enough for all these tests.
  email = `${randomUUID()}@example.org`;
});
afterAll(() => cleanup.disposeAsync());

/** Calls the dbwriter directly, which is faster than Run Command. */
const withBox = <Result>(use: (target: SmokeTarget) => Promise<Result>) =>
  withDbwriters({ data: aws.dataFolder }, (operator) => {
    const urls = { accountsUrl: url, tokensUrl: url, storageUrl: url };
    return use({ ...urls, email, fetch: checkedFetch(getGlobalDispatcher()), operator });
  });
const run = (overrides: Partial<Operator> = {}, storageUrl = url) =>
  withBox((target) => runSmokeChecks({ ...target, storageUrl, operator: { ...target.operator, ...overrides } }));
const notPassed = ({ checks }: { checks: Checks }) => checks.filter(({ verdict }) => verdict !== 'passed');
const accounts = () =>
  withDbwriters({ data: aws.dataFolder }, async (writer) => (await writer.operatorList({ limit: 10 })).accounts);

test('ten runs in a row pass, and leave no account', async () => {
  expect(await runSmokeTest(environment, 'us-east-1')).toEqual({
    release: expect.any(String),
    checks: SMOKE_CHECKS.map((name) => ({ name, verdict: 'passed' })),
  });
  for (let count = 0; count < 10; count += 1) expect(notPassed(await run())).toEqual([]);
  expect(await accounts()).toEqual([]);
});

test.each([
  [500, 'failed'],
  [429, 'inconclusive'],
  [403, 'inconclusive'],
])('a login that returns %i is %s, and the checks that need it are skipped', async (status, verdict) => {
  faults = { '/v1/account/login': [status, 'no'] };
  expect(notPassed(await run())).toMatchObject([
    { name: 'sign in', verdict, detail: `POST /v1/account/login returned ${status} no` },
    ...SMOKE_CHECKS.slice(SMOKE_CHECKS.indexOf('keys'), -1).map((name) => ({ name, verdict: 'skipped' })),
  ]);
});

describe('what a browser loads', () => {
  const CONFIGURATION = '/.well-known/fxa-client-configuration';
  const target = () => ({ accountsUrl: url, tokensUrl: url, fetch: checkedFetch(getGlobalDispatcher()) });
  const read = async (path: string) => (await target().fetch(url + path)).text();
  const assetPath = async (extension: string) =>
    String((await read('/signin')).match(`/pages/assets/[^"]+\\.${extension}`));

  test('a missing script and a missing discovery document fail only their own checks', async () => {
    const script = await assetPath('js');
    faults = { [script]: [404, ''], [CONFIGURATION]: [404, ''] };
    expect(notPassed(await run())).toEqual([
      { name: 'discovery', verdict: 'failed', detail: `GET ${CONFIGURATION} returned 404` },
      { name: 'sign-in page', verdict: 'failed', detail: `GET ${script} returned 404` },
    ]);
  });

  test.each([
    [CONFIGURATION, 'auth_server_base_url'],
    [CONFIGURATION, 'sync_tokenserver_base_url'],
    ['/.well-known/openid-configuration', 'authorization_endpoint'],
  ])('%s fails with a wrong %s', async (path, field) => {
    const document = { ...JSON.parse(await read(path)), [field]: `${url}/wrong` };
    faults = { [path]: [200, JSON.stringify(document), 'application/json'] };
    await expect(checkDiscovery(target())).rejects.toThrow(`${field} is "${url}/wrong", expected ${url}`);
  });

  test.each([
    ['js', [200, 'export {};', 'text/html'], 'with content type text/html, expected text/javascript'],
    ['js', [200, '', 'text/javascript'], 'with an empty body'],
    ['css', [404, ''], 'returned 404'],
    ['css', [200, 'a {}'], 'with content type text/plain, expected text/css'],
    ['txt', [404, ''], 'returned 404'],
  ] as const)('the page fails if its .%s file returns %j', async (extension, fault, detail) => {
    faults = { [await assetPath(extension)]: fault };
    await expect(checkSignInPage(target())).rejects.toThrow(detail);
  });

  test.each([
    ['/', 'id="sign-in"', '', 'has no sign-in form'],
    ['/', 'data-url="https', 'data-url="http', 'signs in at http://127.0.0.1'],
    ['/', 'rel="stylesheet"', '', 'names no style sheet'],
    ['/authorization', '<script', '<p', 'names no script'],
    ['/authorization', 'module" src="', 'module" src="//127.0.0.1:1', 'on another origin'],
  ])('%s fails if %j becomes %j', async (path, from, to, detail) => {
    faults = { [path]: [200, (await read('/signin')).replace(from, to), 'text/html'] };
    await expect(checkSignInPage(target())).rejects.toThrow(detail);
  });

  test('a script must match its integrity attribute', async () => {
    const page = await read('/signin');
    const script = await read(await assetPath('js'));
    const checkWithHashOf = (content: string) => {
      const integrity = `sha384-${createHash('sha384').update(content).digest('base64')}`;
      faults = { '/': [200, page.replace('<script', `<script integrity="${integrity}"`), 'text/html'] };
      return checkSignInPage(target());
    };
    await checkWithHashOf(script);
    await expect(checkWithHashOf('other')).rejects.toThrow('integrity mismatch');
  });
});

test('a certificate with a wrong signature fails', async () => {
  faults = { '/v1/certificate/sign': [200, '{"cert":"e30.e30.AAAA"}'] };
  expect(notPassed(await run())).toMatchObject([{ verdict: 'failed', detail: expect.stringContaining('not signed') }]);
});

test.each([
  [503, 'returned 503'],
  [200, 'not the record that was stored'],
])('storage that responds with %i and keeps nothing fails', async (status, detail) => {
  faults = { '/1.5/UID/storage/smoke/test': [status, '0'] };
  expect(notPassed(await run())).toEqual([
    { name: 'Sync record', verdict: 'failed', detail: expect.stringContaining(detail) },
  ]);
});

test.each([
  ['POST /1.5/UID/storage/tabs', 500, '[]', 'returned 500'],
  ['POST /1.5/UID/storage/clients', 200, '{"success":[]}', 'did not list the record as stored'],
  ['POST /1.5/UID/storage/history', 200, '{}', 'returned 200 instead of 202'],
  ['GET /1.5/UID/info/collections', 200, '{}', 'clients has the time undefined'],
  ['GET /1.5/UID/storage/history', 200, '[]', 'not exactly the records that were uploaded'],
])('if only %s returns %i and does nothing, the uploads fail', async (route, status, body, detail) => {
  faults = { [route]: [status, body] };
  expect(notPassed(await run())).toEqual([
    { name: 'Sync uploads', verdict: 'failed', detail: expect.stringContaining(detail) },
  ]);
});

test("it sends a batch, and each kind of request in today's traffic except sign-up", async () => {
  const routes: Record<string, string> = {
    profile: 'GET /profile/v1/profile',
    'access-token': 'POST /v1/oauth/token',
    devices: 'GET /v1/account/devices',
    'device-update': 'POST /v1/account/device$',
    'device-commands': 'GET /v1/account/device/commands',
    'attached-clients': 'GET /v1/account/attached_clients',
    'sync-token': 'GET /1.0/sync/1.5',
    collections: 'GET /1.5/UID/info/collections',
    configuration: 'GET /1.5/UID/info/configuration',
    'clients-read': 'GET /1.5/UID/storage/clients.*full=1',
    'tabs-write': 'POST /1.5/UID/storage/tabs.batch=true&commit=true',
    'tabs-read': 'GET /1.5/UID/storage/tabs.*full=1',
    'history-write': 'POST /1.5/UID/storage/history.batch=(?!true).*&commit=true',
    'history-read': 'GET /1.5/UID/storage/history.newer=',
    login: 'POST /v1/account/login',
  };
  expect(notPassed(await run())).toEqual([]);
  const isSent = (kind: string) => kind in routes && requests.some((sent) => sent.match(`^${routes[kind]}`));
  expect(Object.keys(MIXES.today.requests).filter((kind) => !isSent(kind))).toEqual(['sign-up']);
});

test('storage is skipped on an external node, even if the usage cannot be read', async () => {
  faults = { '/v1/account/sync_data': [503, ''] };
  const skipped = { verdict: 'skipped', detail: `the account was assigned to the external node ${url}` };
  expect(notPassed(await run({}, 'https://us-east-1.sync.example.org'))).toEqual([
    { name: 'first sync', ...skipped },
    { name: 'Sync record', ...skipped },
    { name: 'Sync uploads', ...skipped },
  ]);
});

test.each([
  ['--closed', 'https://127.0.0.1:3'],
  ['--down', 'https://127.0.0.1:4'],
])("a region's node that is %s is skipped, and stays as it is", async (state, storageUrl) => {
  const data = ['--data', aws.dataFolder];
  await piclIdp(['nodes', 'add', storageUrl, '--capacity', '10', ...data]);
  await piclIdp(['nodes', 'update', storageUrl, state, ...data]);
  const result = await withBox((target) => runSmokeChecks({ ...target, storageUrl, otherStorageUrl: url }));
  const { nodes } = await withBox(({ operator }) => operator.listNodes({ service: SYNC_SERVICE }));
  await piclIdp(['nodes', 'remove', storageUrl, ...data]);
  const skipped = { verdict: 'skipped', detail: `${storageUrl} is closed, down, full or not registered` };
  expect(notPassed(result)).toMatchObject([skipped, skipped, skipped]);
  expect(nodes.find(({ node }) => node === storageUrl)).toMatchObject({ [state.slice(2)]: true, load: 0 });
});

test('a run replaces a leftover account, and deletes its own even if the API cannot', async () => {
  faults = { '/v1/account/destroy': [500, ''] };
  await run({ operatorDelete: () => Promise.reject(new Error('killed')) });
  expect(await accounts()).toHaveLength(1);
  expect(notPassed(await run())).toMatchObject([{ name: 'delete account', verdict: 'failed' }]);
  expect(await accounts()).toEqual([]);
});

describe('an existing user', () => {
  const RECORD = 'GET /1.5/UID/storage/smoke/existing-user';
  const create = async () => (await withBox(createExistingUser)).user as ExistingUser;
  const OLD_CODE = "existing user's old reset code";
  const AUTHORIZATIONS = EXISTING_USER_CHECKS.filter((name) => name.startsWith('new authorization code'));
  const AFTER: Attempt = { stage: 'after' };
  const checksOf = (user: ExistingUser, attempt = AFTER) =>
    withBox((target) => checkExistingUser(target, user, attempt));
  const problemsOf = async (user: ExistingUser, attempt = AFTER) =>
    notPassed({ checks: await checksOf(user, attempt) });
  const countRequests = (end: string) => requests.filter((sent) => sent.endsWith(end)).length;
  const nodes = (...args: string[]) => piclIdp(['nodes', ...args, '--data', aws.dataFolder]);

  test('replaces a leftover one, outlives a smoke test, and is deleted by the operator', async () => {
    await existingUser.create(environment, 'us-east-1');
    const { user } = await existingUser.create(environment, 'us-east-1');
    await runSmokeTest(environment, 'us-east-1');
    expect(await existingUser.check(environment, 'us-east-1', user as ExistingUser, AFTER)).toEqual(
      EXISTING_USER_CHECKS.map((name) => ({ name: `existing user's ${name}`, verdict: 'passed' })),
    );
    expect(await existingUser.delete(environment, 'us-east-1')).toEqual({ outcome: 'changed' });
    expect(await existingUser.delete(environment, 'us-east-1')).toEqual({ outcome: 'unknown-account' });
    expect(await accounts()).toEqual([]);
  });

  test.each([
    ['session', { sessionToken: '0'.repeat(64) }, 'returned 401'],
    ['refresh token for Thunderbird', { refreshTokens: { '8269bacd7bbc7f80': '0'.repeat(64) } }, 'returned 401'],
    ['backup code', { backupCodes: ['AAAAAAAAAAAA'] }, '"errno":156'],
    ['recovery key', { recoveryKey: { key: 'A'.repeat(32), kB: '' } }, 'POST /v1/recoveryKey/data returned 400'],
    ['key', { keyId: '1-AAAAAAAAAAAAAAAAAAAAAA' }, 'another Sync key'],
    ['record', { recordPayload: 'other' }, 'not the record that was stored'],
  ])('fails if the service has another %s', async (name, change, detail) => {
    const [first] = await problemsOf({ ...(await create()), ...change } as ExistingUser);
    expect(first).toMatchObject({ name: `existing user's ${name}`, verdict: 'failed' });
    expect(first?.detail).toContain(detail);
  });

  test.each([
    ['record', RECORD, []],
    ['upload', 'POST /1.5/UID/storage/tabs', []],
    ['old reset link', '/v1/password/forgot/status', ['old reset code']],
    ['new authorization code for Firefox', '/v1/oauth/authorization', AUTHORIZATIONS.slice(1)],
  ])('fails if the %s gets 404', async (name, route, skipped) => {
    const user = await create();
    faults = { [route]: [404, ''] };
    expect(await problemsOf(user)).toMatchObject([
      { name: `existing user's ${name}`, verdict: 'failed' },
      ...skipped.map((name) => ({ name: `existing user's ${name}`, verdict: 'skipped' })),
    ]);
  });

  test('fails if only one client cannot get an authorization code', async () => {
    const user = await create();
    const checks = await withBox((target) => {
      const fetch: SmokeTarget['fetch'] = (url, init) => {
        const isIos = String(url).endsWith('/authorization') && String(init?.body).includes('1b1a3e44c54fbb58');
        return target.fetch(isIos ? `${url}/missing` : url, init);
      };
      return checkExistingUser({ ...target, fetch }, user, AFTER);
    });
    expect(notPassed({ checks })).toMatchObject([
      { name: "existing user's new authorization code for Firefox for iOS", verdict: 'failed' },
    ]);
  });

  test("sends its old code and the other clients' authorizations only after the deploy, and not again in a retry", async () => {
    // With an authenticator, the third sign-in would wait for a new code.
    faults = { '/v1/account/security': [200, '{"isEnabled":false}'] };
    const user = await create();
    const counts = () => [countRequests('verify_code?keep=true'), countRequests('/v1/oauth/authorization')];
    requests = [];
    expect(await problemsOf(user, { stage: 'before' })).toEqual([]);
    expect(counts()).toEqual([0, 1]);
    faults = { [RECORD]: [503, ''] };
    const earlier = await checksOf(user);
    expect(counts()).toEqual([1, 6]);
    faults = {};
    expect(await problemsOf(user, { stage: 'after', earlier })).toEqual([]);
    expect(counts()).toEqual([1, 7]);
  });

  test('gets the same verdicts before and after a deploy if no reset can be written', async () => {
    const user = await create();
    faults = { '/v1/password/forgot/verify_code': [503, ''] };
    const before = await problemsOf(user, { stage: 'before' });
    expect(await problemsOf(user)).toEqual(before);
    expect(before.at(-1)).toMatchObject({ name: OLD_CODE, verdict: 'skipped' });
    expect(countRequests('verify_code?keep=true')).toBe(0);
  });

  test('keeps the failure of its old code when the link has no tries left', async () => {
    const user = await create();
    faults = { '/v1/password/forgot/status': [200, '{"tries":0,"ttl":3000}'] };
    const earlier: Checks = [{ name: OLD_CODE, verdict: 'failed', detail: 'returned 500' }];
    expect(await problemsOf(user, { stage: 'after', earlier })).toEqual(earlier);
  });

  test("is checked on its own node from the other node's region", async () => {
    const user = await create();
    const urls = { storageUrl: 'https://127.0.0.1:1', otherStorageUrl: url };
    expect(
      notPassed({ checks: await withBox((target) => checkExistingUser({ ...target, ...urls }, user, AFTER)) }),
    ).toEqual([]);
  });

  test('is not blocked by four releases in a row that reject the password', async () => {
    for (let release = 0; release < 4; release += 1) {
      const user = await create();
      expect(await problemsOf({ ...user, password: 'wrong' })).toMatchObject([
        { verdict: 'failed', isFinal: true, detail: expect.stringContaining('"errno":103') },
        ...['authenticator', 'key', ...AUTHORIZATIONS].map((name) => ({
          name: `existing user's ${name}`,
          verdict: 'skipped',
        })),
      ]);
      expect(await problemsOf(user)).toEqual([]);
    }
  });

  test('is not blocked by six releases in a row that reject its codes', async () => {
    for (let release = 0; release < 6; release += 1) {
      const user = await create();
      const wrong = { ...user, authenticator: { secret: 'A'.repeat(32), lastStep: 0 }, backupCodes: ['AAAAAAAAAAAA'] };
      expect((await problemsOf(wrong)).filter(({ verdict }) => verdict !== 'skipped')).toMatchObject([
        { name: "existing user's authenticator", verdict: 'failed', isFinal: true },
        { name: "existing user's backup code", verdict: 'failed', isFinal: true },
      ]);
      expect(await problemsOf(user)).toEqual([]);
    }
  });

  test("outlasts its backup codes and its old link's tries, and is never reset", async () => {
    const user = await create();
    user.backupCodes?.splice(2);
    for (let check = 0; check < 3; check += 1) expect(await problemsOf(user)).toEqual([]);
    expect(await problemsOf(user)).toEqual([
      { name: OLD_CODE, verdict: 'skipped', detail: 'the link has no tries left' },
    ]);
    expect(user.backupCodes).toHaveLength(6);
    expect(requests.filter((sent) => sent.startsWith('POST /v1/account/reset'))).toHaveLength(1);
    expect(countRequests('verify_code?keep=true')).toBe(3);
  });

  test('fails if the recovery data holds another key', async () => {
    const user = await create();
    faults = { '/v1/recoveryKey/data': [200, JSON.stringify({ recoveryData: '0'.repeat(64) })] };
    expect(await problemsOf(user)).toMatchObject([{ detail: expect.stringContaining('holds another key') }]);
  });

  test('fails if a page that emails link to is another one', async () => {
    const user = await create();
    faults = { '/pages/v1/verify_email': [200, '<body data-page="account">', 'text/html'] };
    const detail = 'GET /pages/v1/verify_email returned 200, but the page is "account", expected "verify"';
    expect(await problemsOf(user)).toEqual([
      { name: "existing user's new email links", verdict: 'failed', detail },
      { name: "existing user's old email links", verdict: 'failed', detail },
    ]);
  });

  test('skips an expired link, but still needs its page', async () => {
    const user = await create();
    const expired = { ...user, resetLink: { url: user.resetLink?.url ?? '', expiresAt: Date.now() } };
    const name = "existing user's old reset link";
    expect(await problemsOf(expired)).toEqual([
      { name, verdict: 'skipped', detail: 'the link has expired, so only its page was loaded' },
      { name: OLD_CODE, verdict: 'skipped', detail: `needs the check "${name}"` },
    ]);
    faults = { '/pages/v1/complete_reset_password': [404, ''] };
    expect(await problemsOf(expired)).toEqual(
      expect.arrayContaining(
        [name, "existing user's new reset link"].map((name) => ({
          name,
          verdict: 'failed',
          detail: 'GET /pages/v1/complete_reset_password returned 404',
        })),
      ),
    );
  });

  test('lacks only the second factor and the recovery key if they are not enabled', async () => {
    faults = { '/v1/account/security': [200, '{"isEnabled":false}'] };
    const creation = await withBox(createExistingUser);
    const skipped = { verdict: 'skipped', detail: 'second factors and recovery keys are not enabled' };
    expect(notPassed(creation)).toEqual([
      { name: 'recovery key', ...skipped },
      { name: 'authenticator', ...skipped },
      { name: 'backup codes', verdict: 'skipped', detail: 'needs the check "authenticator"' },
    ]);
    expect(await problemsOf(creation.user as ExistingUser)).toEqual([]);
  });

  test('is created completely by a release whose sign-in is broken', async () => {
    faults = { '/v1/account/login': [500, ''] };
    expect(notPassed(await withBox(createExistingUser))).toEqual([]);
  });

  test('lacks only Sync if the node is full', async () => {
    await withBox(({ operator }) => operator.pinUser({ service: SYNC_SERVICE, email: 'ana@example.org', node: url }));
    await nodes('update', url, '--capacity', '1');
    const creation = await withBox(createExistingUser).finally(() => nodes('update', url, '--capacity', '100'));
    expect(notPassed(creation).map(({ name }) => name)).toEqual(['Sync uid', 'record']);
    expect(await problemsOf(creation.user as ExistingUser)).toEqual([]);
  });

  test('may get another Sync uid only if an operator has retired the node', async () => {
    const user = await create();
    const verdictAfterMoveFrom = async (node: string) =>
      (await problemsOf({ ...user, syncEndpoint: `${node}/1.5/0` }))[0]?.verdict;
    const other = 'https://127.0.0.1:2';
    await nodes('add', other, '--capacity', '1');
    expect([await verdictAfterMoveFrom(url), await verdictAfterMoveFrom(other)]).toEqual(['failed', 'failed']);
    await nodes('update', other, '--closed');
    expect(await verdictAfterMoveFrom(other)).toBe('skipped');
    await nodes('remove', other);
  });
});

test('without an instance to send commands to, the result is inconclusive', async () => {
  aws.instances = [];
  const [first] = notPassed(await runSmokeTest(environment, 'us-east-1'));
  expect(first).toMatchObject({ name: 'create account', verdict: 'inconclusive' });
});

test('--environment runs a command on the box, and keeps its output from SSM', async () => {
  const invited = await piclIdp(['accounts', 'invite', '--environment', 'dev', "o'hara@example.org"], aws.env);
  expect(invited).toMatchObject({ code: 0, stdout: expect.stringContaining(url) });
  expect(aws.commandOutput).not.toContain(url);
  const unknown = await piclIdp(['accounts', 'show', 'bo@example.org', '--environment=dev'], aws.env);
  expect(unknown).toMatchObject({ code: 1, stderr: expect.stringContaining('no such account') });
});

test("an account that is assigned to an external node is moved to the environment's own", async () => {
  const external = 'https://127.0.0.1:1';
  const data = ['--data', aws.dataFolder];
  await piclIdp(['nodes', 'add', external, '--capacity', '10', ...data]);
  await withDbwriters({ data: aws.dataFolder }, async (writer) => {
    // The choice between open nodes is random, so our own is closed from the listing until the pin.
    const setClosed = (closed: boolean) => writer.updateNode({ service: SYNC_SERVICE, node: url, closed });
    const listNodes: Operator['listNodes'] = (input) => writer.listNodes(input).finally(() => setClosed(true));
    const pinUser = jest.fn<Operator['pinUser']>((input) => setClosed(false).then(() => writer.pinUser(input)));
    expect(notPassed(await run({ listNodes, pinUser }))).toEqual([]);
    expect(pinUser).toHaveBeenCalled();
    const [unmoved] = notPassed(await run({ listNodes, pinUser: (input) => pinUser({ ...input, node: external }) }));
    expect(unmoved).toMatchObject({ verdict: 'failed', detail: expect.stringContaining(`was pinned to ${url}`) });
    await writer.removeNode({ service: SYNC_SERVICE, node: external });
  });
});

test('the Sync token is skipped if no node accepts users', async () => {
  await piclIdp(['nodes', 'update', url, '--closed', '--environment', 'dev'], aws.env);
  expect(notPassed(await run())).toMatchObject([
    { name: 'Sync token', verdict: 'skipped' },
    { name: 'first sync', verdict: 'skipped' },
    { name: 'Sync record', verdict: 'skipped' },
    { name: 'Sync uploads', verdict: 'skipped' },
  ]);
});

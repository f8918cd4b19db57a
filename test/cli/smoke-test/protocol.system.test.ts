/** Compares the smoke test's requests to a real box with those recorded from Firefox. It needs no browser. */

import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { getGlobalDispatcher } from 'undici';
import { withDbwriters } from '../../../app/cli/dbwriter-target.ts';
import type { Checks } from '../../../app/probe/checks/checklist.ts';
import { type CheckedFetch, checkedFetch } from '../../../app/probe/checks/requests.ts';
import { listProblems } from '../../../cli/smoke-test/checks.ts';
import { runSmokeChecks } from '../../../cli/smoke-test/smoke-test.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import {
  kindOf,
  listMissing,
  mergeProtocols,
  type Protocol,
  protocolOf,
  readRecording,
  startRecordedBox,
} from '../../support/cli/client-protocol.ts';

jest.setTimeout(300_000);

/** From `components/fxa-client/src/internal/http_client.rs` in mozilla/application-services, which both apps use. */
const PHONE_PROTOCOL: Protocol = {
  'GET /.well-known/openid-configuration (anonymous)': [],
  'GET /v1/account/device/commands (Bearer refresh token)': ['query index'],
  'GET /v1/account/devices (Bearer refresh token)': ['query filterIdleDevicesTimestamp'],
  'POST /v1/account/device (Bearer refresh token)': ['field availableCommands', 'field name', 'field type'],
  'POST /v1/account/device/destroy (Bearer refresh token)': ['field id'],
  'POST /v1/account/devices/invoke_command (Bearer refresh token)': ['field command', 'field payload', 'field target'],
  'POST /v1/destroy (anonymous)': ['field refresh_token'],
  'POST /v1/introspect (anonymous)': ['field token', 'field token_type_hint'],
  'POST /v1/oauth/token (anonymous, refresh_token)': ['field client_id', 'field refresh_token', 'field scope'],
};

/** The only parts of Firefox's recorded traffic that the smoke test does not check. */
const EXCEPTIONS: readonly RegExp[] = [
  // Firefox does not read the `Timestamp` header of the accounts service.
  /: receives timestamp$/,
  // Firefox does not read the `X-Weave-Records` header of a download, and long lists omit it.
  /: receives x-weave-records$/,
];

const required = mergeProtocols([readRecording().requests, PHONE_PROTOCOL]);
const isException = (item: string) => EXCEPTIONS.some((pattern) => pattern.test(item));
const cleanup = new AsyncDisposableStack();
const fetch = checkedFetch(getGlobalDispatcher());
let box: TestBox;
let sent: Protocol;

beforeAll(async () => {
  const recorded = await startRecordedBox(cleanup);
  box = recorded.box;
  expect((await run(fetch)).filter(({ verdict }) => verdict !== 'passed')).toEqual([]);
  sent = protocolOf(recorded.messages);
});
afterAll(() => cleanup.disposeAsync());

function run(fetch: CheckedFetch, { accountsUrl, tokensUrl, storageUrl, dataFolder } = box): Promise<Checks> {
  const urls = { accountsUrl, tokensUrl: new URL(tokensUrl).origin, storageUrl: new URL(storageUrl).origin };
  const target = { ...urls, email: `${randomUUID()}@example.org`, fetch };
  return withDbwriters(
    { data: dataFolder },
    async (operator) => (await runSmokeChecks({ ...target, operator })).checks,
  );
}

function kindOfRequest(...[url, init]: Parameters<CheckedFetch>): string {
  const headers = Object.fromEntries(new Headers(init?.headers));
  const { pathname } = new URL(String(url));
  return kindOf({ method: init?.method ?? 'GET', url: pathname, headers, body: String(init?.body ?? '') });
}

/** Plays a release that ignores a request header. */
function withoutRequestHeader(name: string): CheckedFetch {
  return (url, init) => {
    const headers = Object.entries(init?.headers ?? {}).filter(([header]) => header !== name);
    return fetch(url, { ...init, headers: Object.fromEntries(headers) });
  };
}

test('it uses every route, scheme, header and field that Firefox uses, apart from the exceptions', () => {
  expect(listMissing(required, sent).filter((item) => !isException(item))).toEqual([]);
});

const responseHeaders = Object.entries(required).flatMap(([kind, features]) =>
  features
    .filter((feature) => feature.startsWith('receives '))
    .map((feature) => ({ kind, header: feature.replace('receives ', ''), item: `${kind}: ${feature}` })),
);

test.each(responseHeaders.filter(({ item }) => !isException(item)))(
  'it fails if $kind returns no $header',
  async ({ kind, header }) => {
    const checks = await run(async (url, init) => {
      const response = await fetch(url, init);
      if (kindOfRequest(url, init) === kind) response.headers.delete(header);
      return response;
    });
    expect(checks.map(({ verdict }) => verdict)).toContain('failed');
  },
);

test('each exception is needed', () => {
  const items = [...listMissing(required, sent), ...responseHeaders.map(({ item }) => item)];
  expect(EXCEPTIONS.filter((pattern) => !items.some((item) => pattern.test(item)))).toEqual([]);
});

test('it fails without a retry if stale preconditions succeed', async () => {
  const checks = await run(withoutRequestHeader('x-if-unmodified-since'));
  expect(checks.filter(({ verdict }) => verdict !== 'passed')).toMatchObject(
    ['first sync', 'Sync uploads'].map((name) => ({
      name,
      verdict: 'failed',
      isFinal: true,
      detail: expect.stringContaining('returned 200 instead of 412'),
    })),
  );
});

test('it fails if a current ETag is ignored', async () => {
  expect(listProblems(await run(withoutRequestHeader('if-none-match')))).toEqual([
    expect.stringContaining('profile: GET /profile/v1/profile returned 200 instead of 304'),
  ]);
});

test.each([
  ['/v1/account/devices/invoke_command', 'not the tab that was sent'],
  ['/v1/oauth/destroy', 'a revoked token is still active'],
  ['/v1/session/destroy', 'still lists a device that has signed out'],
])('it fails if %s returns 200 and does nothing', async (path, detail) => {
  const checks = await run(async (url, init) =>
    new URL(String(url)).pathname === path ? Response.json({}) : fetch(url, init),
  );
  expect(listProblems(checks)[0]).toContain(detail);
});

test('it fails for a box that accepts only Hawk, and skips nothing', async () => {
  await using own = new AsyncDisposableStack();
  const strict = own.adopt(await startBox({ isInMemory: true, parameters: ['--hawk-skew', '60'] }), async (started) => {
    await started.stop();
  });
  const rejected = { verdict: 'failed', detail: expect.stringContaining('returned 401') };
  expect((await run(fetch, strict)).filter(({ verdict }) => verdict !== 'passed')).toMatchObject([
    { name: 'desktop with Bearer tokens', ...rejected },
    { name: 'phone', ...rejected },
  ]);
});

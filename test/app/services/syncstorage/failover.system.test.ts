/** Two running Firefoxes wait during a DNS failover of their storage node, and follow once an operator moves them. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { datedSecrets } from '../../../../app/domain/assignments/node-secrets.ts';
import { signingSecretSchema } from '../../../../app/domain/assignments/signing-secret.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { type RecordingForwarder, startRecordingForwarder } from '../../../../tools/rigs/recording-forwarder.ts';
import { signIn, signUp, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { dataOf } from './support/firefox-data.ts';
import { startStorageProcess } from './support/storage-process.ts';

declare const ChromeUtils: {
  importESModule(name: string): {
    Weave: { Service: { clusterURL: string; identity: { _token: { id: string; endpoint: string } | null } } };
  };
};

const ANA = { email: 'ana@example.org', password: 'a long password' };
const BANK = 'https://bank.example';
/** Firefox renews a token after 80% of this, which leaves 4 s for a request in flight. */
const TOKEN_SECONDS = 20;
const POLLING = { intervalMs: 1000, timeoutMs: 120_000 };

/** Runs inside Firefox. */
function readSyncState() {
  const { Service } = ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave;
  return { url: Service.clusterURL, token: Service.identity._token };
}

/** Syncs until Firefox has renewed its token. @returns the endpoint that it uses, and the one in the new token */
async function endpointsAfterRenewal(firefox: TestFirefox): Promise<readonly string[]> {
  const before = await firefox.run(readSyncState);
  return eventually(async () => {
    await firefox.sync();
    const { url, token } = await firefox.run(readSyncState);
    if (token === null || token.id === before.token?.id) throw new Error('Firefox has not renewed its token');
    return [url, `${token.endpoint}/`];
  }, POLLING);
}

/** Saves a bookmark and a password. */
async function save(firefox: TestFirefox, name: string): Promise<void> {
  await firefox.addBookmark({ title: name, url: `https://test.example/${name}` });
  await dataOf(firefox).saveLogin({ origin: BANK, username: name, password: name });
}

function expectConvergence(browsers: readonly TestFirefox[], names: readonly string[]): Promise<void> {
  return eventually(async () => {
    for (const firefox of browsers) await firefox.sync();
    for (const firefox of browsers) {
      const bookmarks = (await firefox.bookmarks()).filter(({ url }) => url.startsWith('https://test.example/'));
      expect(bookmarks.map(({ title }) => title).sort()).toEqual(names);
      expect((await dataOf(firefox).passwords(BANK)).toSorted()).toEqual(names);
    }
  }, POLLING);
}

/** Starts a node that knows only its own secret. */
function startNode({ dataFolder }: TestBox, url: string, otherNodeUrl: string) {
  const all = signingSecretSchema.parse(
    JSON.parse(readFileSync(join(dataFolder, 'secrets/token-signing.json'), 'utf8')),
  );
  const nodeSecrets = { kind: 'listed', nodes: { [url]: datedSecrets(all.nodeSecrets, url) } };
  expect(datedSecrets(all.nodeSecrets, url)[0]?.secret).not.toBe(
    datedSecrets(all.nodeSecrets, otherNodeUrl)[0]?.secret,
  );
  const file = join(dataFolder, `node-${new URL(url).port}.json`);
  writeFileSync(file, JSON.stringify({ ...all, nodeSecrets }), { mode: 0o600 });
  return startStorageProcess({
    SYNCSTORAGE_PUBLIC_URL: url,
    SYNCSTORAGE_OTHER_NODE_URL: otherNodeUrl,
    SYNCSTORAGE_SIGNING_SECRET: `file:${file}`,
  });
}

/** Returns the distinct status codes since the last call. */
function takeStatuses({ exchanges }: RecordingForwarder): number[] {
  return [...new Set(exchanges.splice(0).map(({ status }) => status))];
}

(hasFirefox() ? test : test.skip)(
  'a DNS failover moves nobody, a drain moves running browsers with all their data, and nobody moves back',
  async () => {
    await using stack = new AsyncDisposableStack();
    const stopLater = <Started extends { stop(): Promise<unknown> }>(started: Started) =>
      stack.adopt(started, async () => void (await started.stop()));
    // Each proxy acts as a node's DNS record: its target can change, and it keeps the Host header.
    const oldDns = stopLater(await startRecordingForwarder());
    const newDns = stopLater(await startRecordingForwarder());
    const oldUrl = oldDns.url.replace('127.0.0.1', 'localhost');
    const box = stopLater(await startBox({ parameters: ['--storage-node', oldUrl], isInMemory: true }));
    const nodes = async (...parameters: string[]) =>
      expect(await piclIdp(['nodes', ...parameters, '--data', box.dataFolder])).toMatchObject({ code: 0 });
    const startBrowser = async () => {
      const preferences = { 'services.sync.tokenServerURI': `${box.tokensUrl}?duration=${TOKEN_SECONDS}` };
      const firefox = stopLater(await startFirefox({ accountsUrl: box.accountsUrl, preferences }));
      await signIn(firefox, ANA);
      await syncs(firefox);
      return firefox;
    };
    const oldNode = stopLater(await startNode(box, oldUrl, newDns.url));
    oldDns.target = oldNode.url();
    await signUp(box, ANA);
    const first = await startBrowser();
    const second = await startBrowser();
    const browsers = [first, second];
    const endpoints = async () => [...new Set((await Promise.all(browsers.map(endpointsAfterRenewal))).flat())];
    await nodes('add', newDns.url, '--capacity', '10');
    const newNode = stopLater(await startNode(box, newDns.url, oldUrl));
    newDns.target = newNode.url();
    await save(first, 'before');
    await expectConvergence(browsers, ['before']);
    const oldEndpoint = (await first.run(readSyncState)).url;

    oldDns.target = newNode.url();
    // This waits for any sync that is still running at the old node.
    for (const firefox of browsers) await firefox.sync();
    await oldNode.kill();
    takeStatuses(oldDns);
    await save(first, 'outage-1');
    await save(second, 'outage-2');
    expect(await endpoints()).toEqual([oldEndpoint]);
    expect(takeStatuses(oldDns)).toEqual([503]);
    expect(takeStatuses(newDns)).toEqual([]);

    await nodes('update', oldUrl, '--down');
    await nodes('drain', oldUrl);
    // The second browser syncs during the first one's upload, as it would after that one's push message.
    await eventually(async () => {
      await first.sync();
      expect((await first.run(readSyncState)).url ?? '').not.toBe(oldEndpoint);
    }, POLLING);
    const hasStarted = () => newDns.exchanges.some(({ method }) => method === 'POST');
    await until("the first browser's upload", hasStarted, { ...POLLING, intervalMs: 5 });
    await second.sync();
    await expectConvergence(browsers, ['before', 'outage-1', 'outage-2']);
    expect(takeStatuses(oldDns).filter((status) => status !== 503)).toEqual([401]);
    const newEndpoint = (await first.run(readSyncState)).url;
    expect(new URL(newEndpoint).origin).toBe(newDns.url);

    await oldNode.start();
    oldDns.target = oldNode.url();
    await nodes('update', oldUrl, '--no-down', '--no-closed');
    expect(await endpoints()).toEqual([newEndpoint]);
    await save(second, 'returned');
    await expectConvergence(browsers, ['before', 'outage-1', 'outage-2', 'returned']);
    expect(takeStatuses(oldDns)).toEqual([]);
  },
  600_000,
);

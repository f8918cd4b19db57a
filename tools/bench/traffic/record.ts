/**
 * Records what Firefox sends to a local box for each event of its day, and writes `recording.json`. The numbers in
 * regions/traffic.ts come from that file. Run it from the project root: `npx node tools/bench/traffic/record.ts`.
 */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeBackedAssertion, makeBrowserIdKeyPair } from '../../../app/client/browserid.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { ASSUMPTIONS } from '../../../regions/traffic.ts';
import { startBox } from '../../rigs/box.ts';
import { startFirefox } from '../../rigs/firefox.ts';
import { type Exchange, startRecordingForwarder } from '../../rigs/recording-forwarder.ts';
import { signIn, signUp, syncs } from '../../rigs/syncing-firefox.ts';
import { expireTimer, openTabs, TIMERS, visitPages } from './browsing.ts';

/** An event is over when no request has completed for this long. */
const QUIET_MS = 1000;
const EVENT_MS_MAX = 60_000;
const USER = { email: 'recorded.user@example.org', password: 'a long password' };

await using cleanups = new AsyncDisposableStack();
const stopLater = <Part extends { stop(): Promise<unknown> }>(part: Part) =>
  cleanups.adopt(part, async () => void (await part.stop()));
const accounts = stopLater(await startRecordingForwarder());
const tokens = stopLater(await startRecordingForwarder());
const storage = stopLater(await startRecordingForwarder());
const box = stopLater(
  await startBox({
    parameters: ['--public-url', accounts.url, '--token-url', tokens.url, '--storage-url', storage.url],
  }),
);
for (const [service, forwarder] of Object.entries({
  webhead: accounts,
  tokenserver: tokens,
  syncstorage: storage,
}))
  forwarder.target = `http://127.0.0.1:${new RegExp(`"service":"${service}".*"port":(\\d+)`).exec(box.logs())?.[1]}`;
const forwarders = [accounts, tokens, storage];
const events: Record<string, ReturnType<typeof summarize>> = {};

await record('sign-up', () => signUp(box, USER));
await recordBrowserId();
const firefoxVersion = await recordFirefox();
const recording = { firefox: firefoxVersion, events, logBytes: logBytesByRoute(box.logs()) };
await writeFile(join(import.meta.dirname, 'recording.json'), `${JSON.stringify(recording, null, 2)}\n`);

/** No current Firefox uses BrowserID, so the client library sends the requests of the 2013 mix. */
async function recordBrowserId(): Promise<void> {
  const user = { ...USER, email: 'browserid.user@example.org' };
  await signUp(box, user);
  const client = createAccountsClient({ url: accounts.url });
  const keyPair = await makeBrowserIdKeyPair();
  await record('client of 2013', async () => {
    const { sessionToken } = await client.login({ ...user, keys: true });
    await client.emailStatus(sessionToken);
    const certificate = await client.signCertificate(sessionToken, { ...keyPair, durationMs: 21_600_000 });
    const expiresAt = Date.now() + 60_000;
    const assertion = await makeBackedAssertion(keyPair, { certificate, audience: tokens.url, expiresAt });
    await (await fetch(box.tokensUrl, { headers: { authorization: `BrowserID ${assertion}` } })).text();
  });
}

async function recordFirefox(): Promise<string> {
  const profileFolder = await mkdtemp(join(tmpdir(), 'picl-idp-recording-'));
  cleanups.defer(() => rm(profileFolder, { recursive: true, force: true }));
  const options = {
    accountsUrl: accounts.url,
    preferences: { 'services.sync.syncedTabs.syncDelayAfterTabChange': 100 },
  };
  const other = stopLater(await startFirefox(options));
  await record('first sign-in', () => signIn(other, USER));
  const firefox = stopLater(await startFirefox({ ...options, profileFolder }));
  await record('sign-in', () => signIn(firefox, USER));
  for (const device of [other, firefox, other, firefox]) await syncs(device);
  await record('tab change', () => firefox.run(openTabs, createPages('tabs', ASSUMPTIONS.openTabs)));
  await syncs(firefox);
  await record('sync without changes', () => syncs(firefox));
  await firefox.run(visitPages, createPages('here', ASSUMPTIONS.recordsPerHistoryUpload));
  await record('sync with local changes', () => syncs(firefox));
  await syncs(other);
  await other.run(openTabs, createPages('tabs', ASSUMPTIONS.openTabs));
  await other.run(visitPages, createPages('there', ASSUMPTIONS.recordsPerHistoryUpload));
  await syncs(other);
  await record('sync with remote changes', () => syncs(firefox));
  await record('new bookmark', () =>
    firefox.addBookmark({ title: 'Tide tables', url: 'https://tides.example/lisbon' }),
  );
  await other.stop();
  await syncs(firefox);
  for (const timer of TIMERS)
    await record(`sync after expiry: ${timer}`, () => firefox.run(expireTimer, timer).then(() => syncs(firefox)));
  await record('idle for 15 s', () => sleep(15_000));
  const version = await firefox.browser.version();
  await firefox.stop();
  await record('restart', async () => syncs(stopLater(await startFirefox({ ...options, profileFolder }))));
  return version;
}

/** Returns pages whose URLs and titles have about 80 and 50 characters. */
function createPages(site: string, length: number) {
  return Array.from({ length }, (_, index) => ({
    url: `https://www.${site}.example/articles/${index}/how-the-tides-of-the-atlantic-are-predicted`,
    title: `How the tides of the Atlantic are predicted, part ${index}`,
  }));
}

/** Each event starts without connections, as it does after the load balancer's idle timeout. */
async function record(name: string, trigger: () => Promise<unknown>): Promise<void> {
  await takeExchanges();
  for (const forwarder of forwarders) forwarder.closeIdleConnections();
  await sleep(100);
  await trigger();
  events[name] = summarize(await takeExchanges());
  console.error(`recorded: ${name}`);
}

async function takeExchanges(): Promise<readonly Exchange[]> {
  const taken: Exchange[] = [];
  for (const deadline = Date.now() + EVENT_MS_MAX; Date.now() < deadline;) {
    await sleep(QUIET_MS);
    const latest = forwarders.flatMap(({ exchanges }) => exchanges.splice(0));
    if (latest.length === 0) return taken;
    taken.push(...latest);
  }
  throw new Error(`Firefox was still sending requests after ${EVENT_MS_MAX} ms`);
}

/** Returns each route's count and mean sizes, as `[count, request bytes, response bytes]`. */
function summarize(exchanges: readonly Exchange[]) {
  const routeOf = ({ method, url, status }: Exchange) => `${method} ${url.replace(/^\/1\.5\/\d+|\?.*/g, '')} ${status}`;
  const requests = [...Map.groupBy(exchanges, routeOf)].map(([route, group]) => {
    const sizes = [group.map(({ requestBytes }) => requestBytes), group.map(({ responseBytes }) => responseBytes)];
    return [route, [group.length, ...sizes.map(mean)]] as const;
  });
  const connections = exchanges.filter(({ isNewConnection }) => isNewConnection).length;
  return { connections, requests: Object.fromEntries(requests) };
}

/** Returns the mean size of all services' log lines for one request. Routes that log nothing are absent. */
function logBytesByRoute(logs: string): Record<string, number> {
  const lines = logs.split('\n').filter((line) => line.includes('"requestId"'));
  const texts = [...Map.groupBy(lines, (line) => JSON.parse(line).requestId).values()].map((group) => group.join('\n'));
  const byRoute = Map.groupBy(texts, (text) => /"route":"(\/v1[^"]+)"/.exec(text)?.[1] ?? 'other');
  return Object.fromEntries([...byRoute].map(([route, group]) => [route, mean(group.map(({ length }) => length + 1))]));
}

function mean(values: readonly number[]): number {
  return Math.round(values.reduce((sum, value) => sum + value, 0) / values.length);
}

/** Two open Firefoxes of one user, each with data that the other lacks, whose storage has just become empty. */

import { resolve } from 'node:path';
import { expect } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { waitForEmails } from '../../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { startFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { FIREFOX_WAIT, signIn, signUp, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { dataOf } from '../../../app/services/syncstorage/support/firefox-data.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { fixedPorts } from '../../../support/ports.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import {
  enabledEngines,
  expireToken,
  isPaused,
  knowsStorageUrl,
  pauseBefore,
  resume,
  turnOff,
} from './sync-controls.ts';

const ANA = { email: 'ana@example.org', password: 'a long password' };
const SITE = 'https://bank.example';
const NAMES = ['first', 'second'];
const SKIP_TIME = { NODE_OPTIONS: `--import "${resolve('test/e2e/firefox/convergence/skip-time.mjs')}"` };

interface Setup {
  readonly accounts: TestBox;
  readonly browsers: readonly TestFirefox[];
  replaceSyncServer(): Promise<void>;
}

/** Each empties the storage of browsers that have synced. */
const CAUSES = {
  'a deletion': async ({ accounts }) => {
    const client = createAccountsClient({ url: accounts.accountsUrl });
    await client.deleteSyncData({ ...ANA, sessionToken: (await client.login(ANA)).sessionToken });
  },
  'a password reset': async ({ accounts, browsers }) => {
    const client = createAccountsClient({ url: accounts.accountsUrl });
    const { passwordForgotToken } = await client.sendForgotCode(ANA.email);
    const accountResetToken = await eventually(async () => {
      const mails = JSON.stringify(await waitForEmails(accounts.mailUrl, ANA.email, 1));
      const [, code] = /complete_reset_password\S*?code=([0-9a-f]{32})/.exec(mails) ?? [];
      if (code === undefined) throw new Error('the reset email has not arrived');
      return client.verifyForgotCode(passwordForgotToken, code);
    });
    const password = 'the new password';
    await client.resetAccount({ accountResetToken, email: ANA.email, newPassword: password });
    for (const firefox of browsers) {
      expect(await firefox.checkSession()).toBe(false);
      await signIn(firefox, { ...ANA, password });
    }
  },
  'nodes reset': async ({ accounts, browsers }) => {
    const reset = await piclIdp(['nodes', 'reset', accounts.storageUrl, '--data', accounts.dataFolder]);
    expect(reset).toMatchObject({ code: 0 });
    for (const firefox of browsers) await firefox.run(expireToken);
  },
  'a move from another server': ({ replaceSyncServer }) => replaceSyncServer(),
  'a first sign-in': async () => undefined,
} satisfies Record<string, (setup: Setup) => Promise<void>>;

export type Cause = keyof typeof CAUSES;
export const ALL_CAUSES = Object.keys(CAUSES) as Cause[];

export interface Browsers {
  readonly first: TestFirefox;
  readonly second: TestFirefox;
}

interface RecoveryOptions {
  /** The engines that the user has turned off. */
  readonly declined?: readonly string[];
  /** Runs while the storage still has its data. */
  readonly prepare?: (browsers: Browsers) => Promise<void>;
}

export async function startRecovery(cleanup: AsyncDisposableStack, cause: Cause, options: RecoveryOptions = {}) {
  const { declined = [], prepare } = options;
  const stopLater = <Part extends { stop(): Promise<unknown> }>(part: Part) =>
    cleanup.adopt(part, async () => void (await part.stop()));
  const accounts = stopLater(await startBox({ isInMemory: true, environment: SKIP_TIME }));
  await signUp(accounts, ANA);
  const parameters = ['--accounts', accounts.accountsUrl, '--sign-up', 'open', ...(await fixedPorts()).options];
  const startSyncServer = async () => stopLater(await startBox({ parameters, isInMemory: true }));
  let syncServer = cause === 'a move from another server' ? await startSyncServer() : accounts;
  const openProfile = async (profileFolder: string) => {
    const preferences = { 'services.sync.tokenServerURI': syncServer.tokensUrl };
    const firefox = stopLater(await startFirefox({ accountsUrl: accounts.accountsUrl, preferences, profileFolder }));
    await dataOf(firefox).syncOnlyOnRequest();
    return firefox;
  };
  const firstProfile = tempDir(memoryTmpdir());
  const first = await openProfile(firstProfile);
  await signIn(first, ANA);
  const second = await openProfile(tempDir(memoryTmpdir()));
  await signIn(second, ANA);
  const browsers = [first, second];
  if (cause === 'a first sign-in') {
    for (const firefox of browsers) await firefox.run(turnOff, declined);
  } else {
    await syncs(first);
    await first.run(turnOff, declined);
    for (const firefox of [first, second]) await syncs(firefox);
  }
  await prepare?.({ first, second });
  const engines = await first.run(enabledEngines);
  for (const [index, firefox] of browsers.entries()) await save(firefox, NAMES[index] ?? '');
  const replaceSyncServer = async () => {
    await syncServer.stop();
    syncServer = await startSyncServer();
  };
  await CAUSES[cause]({ accounts, browsers, replaceSyncServer });
  return {
    first,
    second,
    engines,
    /** Opens the first profile again, after its Firefox has quit. */
    reopenFirst: () => openProfile(firstProfile),
    /** Saves waiting for ten minutes. Call it once, and not after a move from another server. */
    expireLease: async () => {
      process.kill(accounts.pid, 'SIGUSR2');
      await until('the clock to skip', () => accounts.printed().includes('skipped the lease'), FIREFOX_WAIT);
    },
    hasRequestWaited: () => syncServer.logs().includes('a request waits for a first sync'),
  };
}

export type Recovery = Awaited<ReturnType<typeof startRecovery>>;

async function save(firefox: TestFirefox, name: string): Promise<void> {
  await firefox.addBookmark({ title: name, url: `${SITE}/${name}` });
  await dataOf(firefox).saveLogin({ origin: SITE, username: name, password: name });
}

/** Syncs once more after a 401, as Firefox would by itself. The sync may fail for other reasons. */
export async function trySync(firefox: TestFirefox): Promise<void> {
  await firefox.sync();
  if (!(await firefox.run(knowsStorageUrl))) await firefox.sync();
}

/** Runs `interrupt` while the browser's sync is paused before the request. */
export async function syncWithPause(firefox: TestFirefox, request: string, interrupt: () => Promise<unknown>) {
  await firefox.run(pauseBefore, request);
  const syncing = trySync(firefox);
  await until(`the request ${request}`, () => firefox.run(isPaused), FIREFOX_WAIT);
  await interrupt();
  await firefox.run(resume);
  await syncing;
}

/** Starts the second browser's sync while the first is paused before the request, and lets both finish. */
export async function syncWithOverlap({ first, second, hasRequestWaited }: Recovery, request: string): Promise<void> {
  let secondSync: Promise<void> | undefined;
  await syncWithPause(first, request, () => {
    secondSync = trySync(second);
    return until('the second browser to wait', hasRequestWaited, FIREFOX_WAIT);
  });
  await secondSync;
}

export async function syncInTurn({ first, second }: Recovery): Promise<void> {
  for (let round = 0; round < 5; round += 1) for (const firefox of [first, second]) await trySync(firefox);
}

async function readState(firefox: TestFirefox) {
  return {
    passwords: (await dataOf(firefox).passwords(SITE)).toSorted(),
    bookmarks: (await firefox.bookmarks()).flatMap(({ title, url }) => (url.startsWith(SITE) ? [title] : [])).sort(),
    engines: await firefox.run(enabledEngines),
  };
}

/** Expects that the second browser already has the first one's data and data types, without another sync. */
export async function expectDelivery({ second, engines }: Recovery): Promise<void> {
  expect(await readState(second)).toEqual({ passwords: NAMES, bookmarks: NAMES, engines });
}

export async function expectConvergence(recovery: Recovery): Promise<void> {
  const { first, second, engines } = recovery;
  await syncInTurn(recovery);
  const expected = { passwords: NAMES, bookmarks: NAMES, engines };
  expect([await readState(first), await readState(second)]).toEqual([expected, expected]);
}

/** Starts the system's Firefox against our accounts server, with all external network access blocked. */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { type Browser, connect, type Page } from 'puppeteer-core';
import { acceptCertificate, type ServerCertificate } from '../../app/cli/firefox/certificate.ts';
import { findFirefox } from '../../app/cli/firefox/installed.ts';
import { NO_WELCOME_PAGES } from '../../app/cli/firefox/profile.ts';
import { accountPreferences, type Preferences, userJsFile } from '../../app/platform/firefox/firefox-preferences.ts';
import { type OpenedFirefox, openByCommand } from './firefox-command.ts';
import { type FirefoxInternals, internalsOf } from './firefox-internals.ts';
import { memoryTmpdir } from './memory-tmpdir.ts';
import { startRefusingProxy } from './refusing-proxy.ts';

const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 20_000;
const PAGE_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 50;

/** Returns whether Firefox is installed. If not, it prints a warning, or throws in CI. */
export function hasFirefox(): boolean {
  if (findFirefox() !== undefined) return true;
  if (process.env['CI'] === 'true') throw new Error('no Firefox: tools/install-test-packages.sh installs it');
  process.stderr.write(
    '\n*** SKIPPED: Firefox tests, because Firefox is missing; tools/install-test-packages.sh installs it ***\n\n',
  );
  return false;
}

/** A `TestBox` satisfies this interface. */
interface TestFirefoxOptions {
  readonly accountsUrl: string;
  /** A server certificate to trust, if no public CA issued it. */
  readonly certificate?: ServerCertificate | undefined;
  /**
   * If set, Firefox is launched through `npx picl-idp firefox` with this data directory. Otherwise it is launched
   * directly.
   */
  readonly foundBy?: string | undefined;
  readonly preferences?: Preferences;
  /** A profile that outlives the browser, for a restart. The caller deletes it. @default - a temporary profile */
  readonly profileFolder?: string;
  /** The text of a `user.js`, which replaces the preferences for `accountsUrl`. */
  readonly userJs?: string;
  /** @default - the system's Firefox */
  readonly program?: string;
}

export interface TestFirefox extends FirefoxInternals {
  readonly browser: Browser;
  /** The blocked external requests, each as `HOST:PORT` or a URL. */
  readonly refused: readonly string[];
  /**
   * Starts signing in from the Sync settings, as a user would.
   * @returns the tab with the sign-in page.
   */
  openSignIn(): Promise<Page>;
  /** Quits gracefully and deletes a temporary profile. */
  stop(): Promise<void>;
}

export async function startFirefox(options: TestFirefoxOptions): Promise<TestFirefox> {
  const { accountsUrl, foundBy: dataFolder } = options;
  // Opening by command runs a script from this folder.
  const folder = await mkdtemp(join(dataFolder === undefined ? memoryTmpdir() : tmpdir(), 'picl-idp-firefox-'));
  const proxy = await startRefusingProxy();
  const preferences = { ...AUTOMATION, ...QUIET, ...proxyPreferences(proxy.port), ...options.preferences };
  const variables = firefoxVariables(folder);
  const { child, said: readOutput } =
    dataFolder === undefined
      ? await launchDirectly(options.profileFolder ?? folder, preferences, variables, options)
      : await openByCommand({ folder, dataFolder, preferences, parameters: AUTOMATION_FLAGS, variables });
  const browser = await connectDriver(child, readOutput).catch(async (error: unknown) => {
    child.kill('SIGKILL');
    await proxy.stop();
    throw error;
  });
  const inside = internalsOf(browser);
  return {
    ...inside,
    browser,
    refused: proxy.refused,
    openSignIn: async () => {
      const before = new Set(browser.targets().map((target) => target.url()));
      await inside.pressSignIn();
      // With a path prefix, the query follows the URL without a slash.
      const isOurs = (url: string) => url.startsWith(`${accountsUrl}/`) || url.startsWith(`${accountsUrl}?`);
      const isOpened = (url: string) => isOurs(url) && !before.has(url);
      const target = await browser.waitForTarget((each) => isOpened(each.url()), { timeout: PAGE_TIMEOUT_MS });
      const opened = await target.page();
      if (opened === null) throw new Error(`${target.url()} has no page`);
      return opened;
    },
    stop: async () => {
      await quit(child, browser);
      await proxy.stop();
      await rm(folder, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

/** The last flag gives the driver access to the privileged chrome scope. */
const AUTOMATION_FLAGS = ['--headless', '--remote-debugging-port=0', '--remote-allow-system-access'];

async function launchDirectly(
  folder: string,
  preferences: Preferences,
  variables: NodeJS.ProcessEnv,
  { accountsUrl, certificate, userJs, program = findFirefox() ?? 'firefox' }: TestFirefoxOptions,
): Promise<OpenedFirefox> {
  const serverLines = userJs ?? userJsFile(accountPreferences(accountsUrl)).text;
  await writeFile(join(folder, 'user.js'), userJsFile(preferences).text + serverLines);
  if (certificate !== undefined) await acceptCertificate(folder, certificate);
  const child = spawn(program, [...AUTOMATION_FLAGS, '--no-remote', '--profile', folder], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...process.env, ...variables },
  });
  let printed = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    printed += text;
  });
  return { child, said: async () => printed };
}

/** Replaces Firefox's recommended automation preferences, because those override the accounts server. */
const AUTOMATION: Preferences = {
  'remote.prefs.recommended': false,
  'dom.input_events.security.minNumTicks': 0,
  'dom.input_events.security.minTimeElapsedInMS': 0,
  'focusmanager.testmode': true,
};

/** @param home a folder that this user owns. */
export function firefoxVariables(home: string): NodeJS.ProcessEnv {
  return {
    // As root, Firefox exits if one of these three paths belongs to another user, as HOME does in GitHub's container jobs.
    HOME: home,
    XDG_RUNTIME_DIR: undefined,
    XAUTHORITY: undefined,
    MOZ_CRASHREPORTER_DISABLE: '1',
    // Without this, Firefox ignores a custom Remote Settings server.
    MOZ_REMOTE_SETTINGS_DEVTOOLS: '1',
  };
}

/** Disables background requests and prompts. The proxy would block the requests, but Firefox waits for some of them. */
const QUIET: Preferences = {
  ...NO_WELCOME_PAGES,
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.newtab.preload': false,
  'browser.newtabpage.activity-stream.unifiedAds.tiles.enabled': false,
  'browser.region.network.url': '',
  'browser.safebrowsing.malware.enabled': false,
  'browser.safebrowsing.phishing.enabled': false,
  'browser.startup.page': 0,
  'browser.topsites.contile.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.usage.uploadEnabled': false,
  // A device would be registered only after 10 s of waiting for Mozilla's push service.
  'dom.push.connection.enabled': false,
  'extensions.getAddons.cache.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  // Otherwise Firefox goes offline on a host that has only loopback.
  'network.manage-offline-status': false,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
};

/** Routes all non-loopback traffic through the blocking proxy, without a direct fallback. */
const proxyPreferences = (port: number): Preferences => ({
  'network.proxy.type': 1,
  'network.proxy.http': '127.0.0.1',
  'network.proxy.http_port': port,
  'network.proxy.ssl': '127.0.0.1',
  'network.proxy.ssl_port': port,
  'network.proxy.failover_direct': false,
  'network.proxy.allow_bypass': false,
});

const LISTENING = /WebDriver BiDi listening on (ws:\S+)/;

async function connectDriver(child: ChildProcess, readOutput: OpenedFirefox['said']): Promise<Browser> {
  const browserWSEndpoint = `${await listeningAddress(child, readOutput)}/session`;
  return connect({ browserWSEndpoint, protocol: 'webDriverBiDi', defaultViewport: null });
}

async function listeningAddress(child: ChildProcess, readOutput: OpenedFirefox['said']): Promise<string> {
  let failure: string | undefined;
  child.on('error', ({ message }) => {
    failure = message;
  });
  for (const deadline = Date.now() + START_TIMEOUT_MS; ; await wait(POLL_INTERVAL_MS)) {
    const printed = await readOutput();
    const [, found] = LISTENING.exec(printed) ?? [];
    if (found !== undefined) return found;
    if (child.exitCode !== null) failure = `it exited with ${child.exitCode}`;
    if (Date.now() > deadline) failure = `timed out after ${START_TIMEOUT_MS} ms`;
    if (failure !== undefined) throw new Error(`Firefox did not start: ${failure}\n${printed}`);
  }
}

async function quit(child: ChildProcess, browser: Browser): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once('exit', resolve));
  const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
  await browser.close().catch(() => undefined);
  await ended;
  clearTimeout(timer);
}

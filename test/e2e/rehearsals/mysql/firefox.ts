/**
 * Drives a Firefox from a process inside a rehearsal's sandbox: `firefox.ts ACCOUNTS_URL PREFERENCES_JSON`. Each line of
 * standard input is a JSON array with an action and its arguments, and gets one line of JSON in response. Firefox quits
 * when the input ends.
 */

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { startFirefox } from '../../../../tools/rigs/firefox.ts';
import { signIn, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { dataOf } from '../../../app/services/syncstorage/support/firefox-data.ts';

export type FirefoxAction = keyof typeof actions;

declare const ChromeUtils: { importESModule(name: string): { Weave: { Service: { clusterURL: string } } } };

const [accountsUrl = '', preferencesJson = '{}'] = process.argv.slice(2);
const preferences = {
  // Every name outside the environment's zone still goes to the refusing proxy.
  'network.proxy.no_proxies_on': new URL(accountsUrl).hostname.replace(/^[^.]+/, ''),
  'network.dns.native_https_query': false,
  // A lost region drops packets, which Firefox by default notices only after minutes. These are seconds.
  'network.http.connection-timeout': 10,
  'network.http.http2.ping-threshold': 10,
  ...JSON.parse(preferencesJson),
};
const firefox = await startFirefox({ accountsUrl, preferences });
const data = dataOf(firefox);
const originOf = (site: string) => `https://${site}.example`;
const actions = {
  signIn: async (email: string, password: string) => {
    await signIn(firefox, { email, password });
    await syncs(firefox);
  },
  checkSession: () => firefox.checkSession(),
  /** Returns Firefox's status codes. */
  sync: async () => Object.values(await firefox.sync()),
  /** Returns the URL that Firefox syncs with, which ends with the Sync uid. */
  endpoint: () => firefox.run(readEndpoint),
  /** Adds a bookmark and a password. */
  save: async (site: string) => {
    await firefox.addBookmark({ title: site, url: originOf(site) });
    await data.saveLogin({ origin: originOf(site), username: 'ana', password: `the password of ${site}` });
  },
  find: async (site: string) => ({
    bookmarks: (await firefox.bookmarks()).filter(({ url }) => url === `${originOf(site)}/`).map(({ title }) => title),
    passwords: await data.passwords(originOf(site)),
  }),
};

try {
  await firefox.importCa(readRehearsalCa());
  for await (const line of createInterface({ input: process.stdin })) {
    const [action, first, second] = JSON.parse(line) as [FirefoxAction, string, string];
    try {
      console.log(JSON.stringify({ result: await actions[action](first, second) }));
    } catch (error) {
      console.log(JSON.stringify({ error: (error as Error).stack }));
    }
  }
} finally {
  await firefox.stop();
}

/** Returns the last certificate of the sandbox's CA bundle, as PEM. */
function readRehearsalCa(): string {
  const bundle = readFileSync(String(process.env['NODE_EXTRA_CA_CERTS']), 'utf8');
  return bundle.slice(bundle.lastIndexOf('-----BEGIN'));
}

/** Runs inside Firefox. */
function readEndpoint(): string {
  return ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave.Service.clusterURL;
}

/** Send Tab between two Firefoxes. Without push, the receiver has to poll. */

import type { TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';

interface FirefoxModules {
  'resource://gre/modules/FxAccounts.sys.mjs': {
    getFxAccountsSingleton(): {
      device: {
        recentDeviceList: readonly { isCurrentDevice: boolean }[];
        refreshDeviceList(options: { ignoreCached: boolean }): Promise<boolean>;
      };
      commands: {
        sendTab: { send(to: readonly object[], tab: object): Promise<{ succeeded: readonly object[] }> };
        pollDeviceCommands(): Promise<boolean>;
      };
      _internal: { profile: { _fetchAndCacheProfile(): Promise<unknown> } };
    };
  };
}
declare const ChromeUtils: { importESModule<Name extends keyof FirefoxModules>(name: Name): FirefoxModules[Name] };

async function sendTab(url: string): Promise<boolean> {
  const { device, commands } = ChromeUtils.importESModule(
    'resource://gre/modules/FxAccounts.sys.mjs',
  ).getFxAccountsSingleton();
  await device.refreshDeviceList({ ignoreCached: true });
  const others = device.recentDeviceList.filter(({ isCurrentDevice }) => !isCurrentDevice);
  return (await commands.sendTab.send(others, { url, title: 'Tides' })).succeeded.length === 1;
}

/** Does what Firefox otherwise does on a timer or after a push message. */
export async function poll(): Promise<void> {
  const accounts = ChromeUtils.importESModule('resource://gre/modules/FxAccounts.sys.mjs').getFxAccountsSingleton();
  await accounts._internal.profile._fetchAndCacheProfile();
  await accounts.commands.pollDeviceCommands();
}

function hasTab({ browser }: TestFirefox, url: string): boolean {
  return browser.targets().some((target) => target.url() === url);
}

/** Waits until `from` has exactly one other device that takes the tab, and until `to` has opened it. */
export async function deliverTab(from: TestFirefox, to: TestFirefox, url: string): Promise<void> {
  await until('the tab is sent', () => from.run(sendTab, url), FIREFOX_WAIT);
  await to.run(poll);
  await until('the tab is open', async () => hasTab(to, url), FIREFOX_WAIT);
}

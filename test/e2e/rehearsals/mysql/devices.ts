/** Controls real Firefoxes that run as internet clients of a rehearsal. */

import { once } from 'node:events';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect } from '@jest/globals';
import type { Credentials } from '../../../../tools/rehearse/journey.ts';
import { eventually } from '../../../../tools/waiting.ts';
import { runConsole } from '../two-regions/helpers.ts';
import type { TestRehearsal } from '../two-regions/rehearsal.ts';
import type { FirefoxAction } from './firefox.ts';
import { RETRIES } from './helpers.ts';

export interface Device {
  /** Makes the device's region the nearest one, and runs an action. Calls must not overlap. */
  call(action: FirefoxAction, ...parameters: readonly string[]): Promise<unknown>;
  stop(): Promise<void>;
}

interface DeviceOptions {
  readonly accountsUrl: string;
  readonly region: string;
  readonly user: Credentials;
  readonly preferences?: Readonly<Record<string, string>>;
}

/** Starts Firefox with a new profile, signs in and syncs. */
export function startDevice(rehearsal: TestRehearsal, options: DeviceOptions): Promise<Device> {
  return eventually(async () => {
    // Firefox caches the addresses that it resolves at startup.
    await runConsole(rehearsal, 'near', options.region);
    const device = launch(rehearsal, options);
    try {
      await device.call('signIn', options.user.email, options.user.password);
      return device;
    } catch (error) {
      await device.stop();
      throw error;
    }
  }, RETRIES);
}

/** Syncs both devices until the second has the bookmark and the password that the first saved for a site. */
export function expectSynced(site: string, { from, to }: Record<'from' | 'to', Device>): Promise<void> {
  return eventually(async () => {
    for (const device of [from, to]) expect(await device.call('sync')).toEqual(['success.login', 'success.sync']);
    expect(await to.call('find', site)).toEqual({ bookmarks: [site], passwords: [`the password of ${site}`] });
  }, RETRIES);
}

function launch(rehearsal: TestRehearsal, { accountsUrl, region, preferences = {} }: DeviceOptions): Device {
  const child = rehearsal.begin(
    'client',
    process.execPath,
    resolve('test/e2e/rehearsals/mysql/firefox.ts'),
    accountsUrl,
    JSON.stringify(preferences),
  );
  const stderr = text(child.stderr);
  const closed = once(child, 'close');
  const responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  // If the process has exited, `call` reports why.
  child.stdin.on('error', () => undefined);
  return {
    call: async (...request) => {
      await runConsole(rehearsal, 'near', region);
      child.stdin.write(`${JSON.stringify(request)}\n`);
      const line = await responses.next();
      const { result, error } = line.done ? { error: await stderr } : JSON.parse(line.value);
      if (error !== undefined) throw new Error(`${request[0]} failed in the Firefox near ${region}: ${error}`);
      return result;
    },
    stop: async () => {
      child.stdin.end();
      await closed;
    },
  };
}

/** `picl-idp deploy` for an account in which no instance boots. The parent process responds in place of the instances. */

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { runCommandLine } from '../../../../app/cli/command-line.ts';
import { deployCommand } from '../../../../cli/deploy/command.ts';
import { OLDEST_VERSION } from '../../../../regions/oldest-version.ts';

const CLOCK_SPEED = 200;
let skippedMs = 0;

async function askParent(name: string, argument: unknown) {
  process.send?.({ name, argument });
  const [{ value, error }] = await once(process, 'message');
  if (error !== undefined) throw new Error(error);
  return value;
}

await runCommandLine('', [
  deployCommand({
    clock: {
      now: () => Date.now() + skippedMs + Number(process.env['CLOCK_AHEAD_MS'] ?? 0),
      sleep: async (milliseconds) => {
        skippedMs += milliseconds;
        await sleep(milliseconds / CLOCK_SPEED);
      },
    },
    requireTunnels: () => undefined,
    resolveCaa: async () => [],
    resolveNs: (name) => askParent('resolveNs', name),
    runCli: (cliArguments) => askParent('runCli', cliArguments.join(' ')),
    readSchema: (_, store) => askParent(store === 'sync' ? 'readSyncSchema' : 'readSchema', store),
    readNodeVersion: async () => OLDEST_VERSION,
    listRegisteredNodes: () => askParent('listRegisteredNodes', undefined),
    runSmokeTest: (_, region) => askParent('runSmokeTest', region),
    existingUser: {
      create: (_, region) => askParent('createExistingUser', region),
      check: (_, region) => askParent('checkExistingUser', region),
      delete: (_, region) => askParent('deleteExistingUser', region),
    },
  }),
]);

/** Defines `picl-idp firefox`, which opens Firefox with a profile that is configured for this service. */

import { Command } from 'commander';
import { parseServiceUrl } from '../options.ts';
import type { FirefoxOptions } from './open.ts';

export function firefoxCommand(): Command {
  return new Command('firefox')
    .description('Opens the Sync sign-in page in the installed Firefox, with a profile that uses this service.')
    .option('--url <url>', 'public URL of the server (default: the box running on this host)', parseServiceUrl)
    .option('--data <folder>', 'data folder of a box running on this host (default: data)')
    .option(
      '--profile <folder>',
      'profile to create or reuse; the server is added to its user.js (default: a temporary profile, deleted when the browser exits)',
    )
    .action(async (options: FirefoxOptions) => {
      // Imported lazily to keep `--help` fast.
      const { openFirefox } = await import('./open.ts');
      await openFirefox(options);
    });
}

/** Follows the restic recipe up to its first copy. */

import { expect } from '@jest/globals';
import { codeBlocks } from './guides.ts';
import type { DockerHost } from './host.ts';

const SCRIPT = '/etc/cron.daily/picl-idp-restic';

export async function scheduleResticCopy(host: DockerHost, setup: 'compose' | 'systemd'): Promise<void> {
  const [settings, createRepository = ''] = codeBlocks('backups.md', 'Set up restic');
  const [compose, systemd = '', firstRun = ''] = codeBlocks('backups.md', 'Schedule the copy');
  await host.writeFile('/root/restic.env', settings);
  await host.run(createRepository);
  await host.writeFile(SCRIPT, { compose, systemd }[setup]);
  expect(await host.run(firstRun)).toMatch(/ settings .* backups .*^2 snapshots$/ms);
  // cron runs the folder with run-parts, which skips a file with a wrong name or mode.
  expect(await host.run('run-parts --test /etc/cron.daily')).toContain(SCRIPT);
}

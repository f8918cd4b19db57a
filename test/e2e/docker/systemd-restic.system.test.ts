/** Follows the restic recipe for systemd. The test starts the unit's command itself, because the host has no systemd. */

import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { eventually } from '../../../tools/waiting.ts';
import { codeBlocks } from '../../support/docker/guides.ts';
import { startDockerHost } from '../../support/docker/host.ts';
import { scheduleResticCopy } from '../../support/docker/restic.ts';

jest.setTimeout(900_000);

const UNIT = '/etc/systemd/system/picl-idp.service';
const CADDYFILE = '/etc/caddy/Caddyfile';
const AS_SERVICE_USER = 'sudo -iu picl-idp';
/** `start` and `enable --now` run the unit's command, and `stop` ends it. */
const SYSTEMCTL = `#!/bin/sh
if [ "$1" = stop ] && [ -e /run/picl-idp.pid ]; then
  kill "$(cat /run/picl-idp.pid)"
  while pgrep -u picl-idp >/dev/null; do sleep 0.2; done
fi
[ "$1" = start ] || [ "$2" = --now ] || exit 0
${AS_SERVICE_USER} $(sed -n 's/^ExecStart=//p' ${UNIT}) >/run/picl-idp.log 2>&1 &
echo $! >/run/picl-idp.pid`;

test('with systemd, the guide recovers a deleted account, and the restic recipe brings all back to a new host', async () => {
  await using host = await startDockerHost(26);
  const [install = '', unit = '', caddyfile = ''] = codeBlocks('self-hosting.md', 'With systemd');
  const release = execFileSync('npm', ['run', '--silent', 'release', '--', '--archive', '--json'], {
    encoding: 'utf8',
  });
  cpSync(JSON.parse(release).archiveFile, join(host.home, 'picl-idp-VERSION.tar.gz'));
  await host.writeFile('/usr/local/bin/systemctl', SYSTEMCTL);
  await host.run('chmod +x /usr/local/bin/systemctl');
  const becomesHealthy = () => eventually(() => host.run('curl -sS --fail http://127.0.0.1:9000/__heartbeat__'));

  await host.run(install);
  await host.writeFile(UNIT, unit);
  await host.writeFile(CADDYFILE, caddyfile);
  await host.run('systemctl enable --now picl-idp');
  await becomesHealthy();
  await host.run(`${AS_SERVICE_USER} picl-idp accounts invite ana@example.org`);
  await host.run(`${AS_SERVICE_USER} picl-idp backup data-backups/picl-idp-manual.tar.gz`);
  await eventually(() => host.run('ls /home/picl-idp/data-backups/picl-idp-*-changes/state.json'));
  await scheduleResticCopy(host, 'systemd');
  const settings = await host.run(`cat ${UNIT} ${CADDYFILE}`);

  await host.run(`${AS_SERVICE_USER} picl-idp accounts delete ana@example.org --yes`);
  const recover = codeBlocks('backups.md', 'Restore one user')[1] ?? '';
  await host.run(recover.replace('FILE', 'picl-idp-manual.tar.gz').replace('ADDRESS', 'ana@example.org'));
  await becomesHealthy();
  expect(await host.run(`${AS_SERVICE_USER} picl-idp accounts list`)).toMatch(/^ana@example\.org /m);

  await host.run('systemctl stop picl-idp');
  await eventually(() => host.run('userdel picl-idp'));
  await host.run(`rm -r /home/picl-idp /opt/picl-idp /usr/local/bin/picl-idp .cache/restic ${UNIT} ${CADDYFILE}`);
  await host.run(install);
  await host.run(codeBlocks('backups.md', 'Restore on a new host')[1] ?? '');
  await becomesHealthy();
  expect(await host.run(`cat ${UNIT} ${CADDYFILE}`)).toBe(settings);
  expect(await host.run(`${AS_SERVICE_USER} picl-idp accounts list`)).toMatch(/^ana@example\.org /m);
});

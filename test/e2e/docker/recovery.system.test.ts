/** Follows the guides for backups, restores and updates under Docker, and checks what real Firefoxes end up with. */

import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { hasFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { signIn, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { eventually, until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { revealToken, signInAsAdmin } from '../../support/admin.ts';
import { buildBaseImages } from '../../support/docker/base-images.ts';
import { codeBlocks, currentSources, publish, sourcesOf } from '../../support/docker/guides.ts';
import { type DockerHost, startDockerHost } from '../../support/docker/host.ts';
import {
  CLONE,
  connectClients,
  DOCKER_SETTINGS,
  install,
  openFirefox,
  piclIdp,
  readCaddyCa,
  SERVER,
  uninstall,
} from '../../support/docker/installation.ts';
import { scheduleResticCopy } from '../../support/docker/restic.ts';
import { acceptInvitation } from '../../support/invited-user.ts';
import { inviteUser } from '../../support/private-box.ts';
import { callStorageNode } from '../../support/storage-node.ts';

jest.setTimeout(1_800_000);

const ANA = { email: 'ana@example.org', password: 'a long password' };
const LOGIN = { origin: 'https://tides.example', username: 'ana', password: 'high water' };
const LATER_LOGIN = { origin: 'https://trains.example', username: 'ana', password: 'platform nine' };
const SLOW = { timeoutMs: 600_000, intervalMs: 1000 };

(hasFirefox() ? describe : describe.skip)('with Compose and 256 MB of memory', () => {
  const released = sourcesOf('0fb4384f');
  const previous = sourcesOf('fb0b2c97');
  const current = currentSources();
  let host: DockerHost;
  beforeAll(async () => {
    host = await startDockerHost(26);
    await buildBaseImages(host, [current, released, previous]);
    await publish(host, current);
  });
  afterEach(() => uninstall(host));
  afterAll(async () => host[Symbol.asyncDispose]());

  const inClone = (commands: string) => host.run(commands, CLONE);
  const passwordsIn = (firefox: TestFirefox, { origin } = LOGIN) => dataOf(firefox).passwords(origin);

  async function connect(): Promise<string> {
    const ca = await readCaddyCa(host);
    await connectClients(host, ca);
    return ca;
  }

  /** Invites Ana, who saves a password. @returns her Firefox */
  async function saveFirstPassword() {
    const firefox = await openFirefox(host, await connect());
    await inviteUser({ piclIdp: (...parameters) => piclIdp(host, ...parameters) }, firefox, ANA);
    await dataOf(firefox).saveLogin(LOGIN);
    await signIn(firefox, ANA);
    await syncs(firefox);
    return firefox;
  }

  async function passwordsOfNewProfile(login = LOGIN): Promise<string[]> {
    await using firefox = await openFirefox(host, await connect());
    await signIn(firefox, ANA);
    await syncs(firefox);
    return await passwordsIn(firefox, login);
  }

  async function expectBothPasswordsOnNewProfile(): Promise<void> {
    await using second = await openFirefox(host, await connect());
    await signIn(second, ANA);
    await syncs(second);
    expect(await passwordsIn(second)).toEqual([LOGIN.password]);
    expect(await passwordsIn(second, LATER_LOGIN)).toEqual([LATER_LOGIN.password]);
  }

  /** Updates to the working tree with the guide's commands. */
  async function update(): Promise<void> {
    const findImage = () => inClone("docker inspect --format '{{.Image}}' $(docker compose ps -q picl-idp)");
    const oldImage = await findImage();
    await publish(host, current);
    await inClone(`umask 027\n${codeBlocks('self-hosting.md', 'Backups, updates and moving')[0]}`);
    expect(await findImage()).not.toBe(oldImage);
    await connect();
  }

  /** @param output that of the installation, which has the admin link */
  async function openAdminPage(output: string) {
    const link = /https:\S+\/admin#code=\w+/.exec(output)?.[0];
    const { call } = await signInAsAdmin(SERVER, await revealToken(SERVER, link));
    const readBackups = async () => (await call('status')).body.backups;
    return {
      invite: async (account: string) => (await call('accounts', { action: 'invite', account })).body.link.url,
      /** Runs the nightly backup now. */
      backUp: async () => {
        await until('the first backup', async () => (await readBackups()).last !== null, SLOW);
        const { body } = await call('backups', {});
        await until('the backup', async () => (await readBackups()).last.name !== body.previous, SLOW);
      },
    };
  }

  async function upload200Megabytes(invitation: string): Promise<void> {
    const token = await acceptInvitation(invitation, SERVER);
    const headers = { 'content-type': 'application/json' };
    for (let index = 0; index < 200; index += 1) {
      const body = JSON.stringify({ payload: randomBytes(750_000).toString('base64') });
      const response = await callStorageNode(token, {
        method: 'PUT',
        path: `/storage/history/${index}`,
        headers,
        body,
      });
      expect(response.status).toBe(200);
    }
  }

  test('both kinds of backup work with 200 MB of data, and restore it after the loss of the volumes', async () => {
    const output = await install(host);
    await using laptop = await saveFirstPassword();
    expect(await passwordsOfNewProfile()).toEqual([LOGIN.password]);
    const admin = await openAdminPage(output);
    await upload200Megabytes(await admin.invite('bo@example.org'));

    await admin.backUp();
    await inClone(codeBlocks('backups.md', 'Create a backup')[0]);
    expect(await inClone('ls picl-idp-*.tar.gz | wc -l; git status --porcelain')).toBe('1');
    const state = '{{.HostConfig.Memory}} {{.State.OOMKilled}} {{.RestartCount}}';
    expect(await inClone(`docker inspect --format '${state}' $(docker compose ps -q picl-idp)`)).toBe(
      '268435456 false 0',
    );

    // Only the laptop has this password once the data volume is lost.
    await dataOf(laptop).saveLogin(LATER_LOGIN);
    await syncs(laptop);
    await inClone('docker compose down && docker volume rm picl-idp_data');
    await expect(inClone('docker compose up -d --wait')).rejects.toThrow(/exited \(78\)|unhealthy/);
    expect(await inClone('docker compose logs picl-idp')).toContain('picl-idp restore /backups --accept');
    const [restore] = codeBlocks('backups.md', 'Restore');
    await inClone(restore);
    await connect();
    expect(await laptop.checkSession()).toBe(false);
    await signIn(laptop, ANA);
    await syncs(laptop);
    expect(await passwordsOfNewProfile(LATER_LOGIN)).toEqual([LATER_LOGIN.password]);

    // The copied file belongs to root, and has mode 600.
    await inClone('mkdir ~/copied-backups && mv picl-idp-*.tar.gz ~/copied-backups');
    await uninstall(host);
    await install(host);
    await inClone(codeBlocks('backups.md', 'After a lost data folder')[0]);
    await inClone(restore);
    expect(await passwordsOfNewProfile()).toEqual([LOGIN.password]);
    expect(await piclIdp(host, 'accounts', 'list')).toMatch(/^bo@example.org +active .* 19\d(\.\d)? MiB$/m);
  });

  test('after the loss of the host, a new profile gets its passwords back through the restic recipe alone', async () => {
    const output = await install(host);
    await (await saveFirstPassword()).stop();
    await (await openAdminPage(output)).backUp();
    await piclIdp(host, 'accounts', 'invite', 'later@example.org');
    await eventually(() => inClone('docker compose exec picl-idp grep -r later@example.org /backups'), SLOW);
    await scheduleResticCopy(host, 'compose');
    const settings = await inClone('cat .env');

    await uninstall(host);
    await host.run('docker image rm localhost/picl-idp && rm -rf .cache/restic /etc/cron.daily/picl-idp-restic');
    await host.run(codeBlocks('backups.md', 'Restore on a new host')[0]);
    expect(await inClone('cat .env')).toBe(settings);
    expect(await piclIdp(host, 'accounts', 'list')).toMatch(/^later@example.org /m);
    expect(await passwordsOfNewProfile()).toEqual([LOGIN.password]);
  });

  test('a rescued copy stops the start until the commands of the guide restore it', async () => {
    await install(host);
    await (await saveFirstPassword()).stop();
    await inClone('docker compose exec picl-idp mv /data/records.sqlite /data/moved.sqlite');
    const findCopy = () => inClone("docker compose exec picl-idp sh -c 'ls -d /data/records.sqlite.rescued-*Z'");
    await eventually(findCopy, SLOW);
    await inClone('docker compose stop picl-idp');
    await expect(inClone('docker compose up -d --wait')).rejects.toThrow(/exited \(78\)|unhealthy/);
    const log = await inClone('docker compose logs picl-idp');
    const [, copy = ''] = /picl-idp restore (\/data\/records\.sqlite\.rescued-\S+)/.exec(log) ?? [];

    await inClone(codeBlocks('data-folder.md', 'Use a rescued copy')[0].replaceAll('COPY', copy));
    expect(await passwordsOfNewProfile()).toEqual([LOGIN.password]);
  });

  test('the commands of the guide recover an account that was deleted after the backup', async () => {
    const output = await install(host);
    await (await saveFirstPassword()).stop();
    await (await openAdminPage(output)).backUp();
    const file = await inClone("docker compose exec picl-idp sh -c 'cd /backups && ls *.tar.gz | tail -n 1'");
    await piclIdp(host, 'accounts', 'delete', ANA.email, '--yes');

    await inClone(codeBlocks('backups.md', 'Restore one user')[0].replace('FILE', file).replace('ADDRESS', ANA.email));
    expect(await passwordsOfNewProfile()).toEqual([LOGIN.password]);
  });

  test('an update from 0.7.0 keeps Firefox signed in, and its passwords', async () => {
    await publish(host, released);
    // That release's Caddy fails with a private Caddyfile or an outbound proxy.
    await install(host, { guideOf: released, beforeStart: `chmod 644 Caddyfile; rm ${DOCKER_SETTINGS}` });
    await using firefox = await saveFirstPassword();
    await update();
    await dataOf(firefox).saveLogin(LATER_LOGIN);
    await syncs(firefox);
    await expectBothPasswordsOnNewProfile();
  });

  test('an update from 0.10.0 and a return to it keep Firefox signed in, and its passwords', async () => {
    await publish(host, previous);
    await install(host, { guideOf: previous });
    await using firefox = await saveFirstPassword();
    await update();
    await dataOf(firefox).saveLogin(LATER_LOGIN);
    await syncs(firefox);

    const options = '--sign-up closed --backups /backups --password-history 30 --no-mail';
    await inClone(`sed -i 's|^OPTIONS=.*|OPTIONS=${options}|' .env
      git checkout --quiet HEAD~1 && docker compose up -d --build`);
    await connect();
    expect(await piclIdp(host, '--version')).toContain('0.10.0');
    await syncs(firefox);
    await expectBothPasswordsOnNewProfile();
  });
});

/** The guide's installation on the oldest supported Docker engine. The part `docker` tests the rest of the guides. */

import { expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { eventually } from '../../../tools/waiting.ts';
import { revealToken, signInAsAdmin } from '../../support/admin.ts';
import { buildBaseImages } from '../../support/docker/base-images.ts';
import { currentSources, publish } from '../../support/docker/guides.ts';
import { DOMAIN, startDockerHost } from '../../support/docker/host.ts';
import {
  CLONE,
  connectClients,
  install,
  PUBLIC_URL,
  piclIdp,
  readCaddyCa,
  SERVER,
} from '../../support/docker/installation.ts';
import { setPassword } from '../../support/invited-user.ts';
import { signInBoth } from '../../support/password-history-box.ts';

jest.setTimeout(1_800_000);

test('on Engine 20.10, Compose with only DOMAIN and --admin gives closed sign-up, a password history and backups', async () => {
  await using host = await startDockerHost(20);
  expect(await host.run("docker version --format '{{.Server.Version}}'")).toMatch(/^20\.10\./);
  expect(await host.run("docker info --format '{{.Driver}}'")).toBe('overlay2');
  await buildBaseImages(host, ['.']);
  await publish(host, currentSources());

  const adminLink = /https:\S+\/admin#code=\w+/.exec(await install(host))?.[0];
  expect(await host.run('cat .env', CLONE)).toBe(`DOMAIN=${DOMAIN}\nOPTIONS=--admin`);
  await connectClients(host, await readCaddyCa(host));
  const stranger = { email: 'eve@example.org', password: 'a password' };
  await expect(createAccountsClient(SERVER).createAccount(stranger)).rejects.toMatchObject({ errno: 1100 });

  const link = await piclIdp(host, 'accounts', 'invite', 'ana@example.org');
  const ana = await signInBoth(SERVER, await setPassword(link, PUBLIC_URL));
  await ana.save('bank', 'old', 'new');
  expect(await ana.list()).toMatchObject({ days: 30, versions: [{ id: 'bank', payload: 'old' }] });

  const admin = await signInAsAdmin(SERVER, await revealToken(SERVER, adminLink));
  await admin.call('backups', {});
  const verifyBackups = `docker compose exec picl-idp sh -c 'picl-idp backup --verify "$(ls /backups/*.tar.gz | tail -n 1)" --json'`;
  await eventually(async () => expect(JSON.parse(await host.run(verifyBackups, CLONE))).toMatchObject({ accounts: 1 }));
  expect((await fetch(`${PUBLIC_URL}/__backups__`)).status).toBe(200);

  // Without a mount, the backups would be lost with the container.
  await host.run(`docker run -d --name unmounted -p 127.0.0.1:8080:9000 -e BOX_URL=${PUBLIC_URL} localhost/picl-idp`);
  const statusOf = (path: string) => host.run(`curl -sS -o /dev/null -w '%{http_code}' http://127.0.0.1:8080${path}`);
  await eventually(async () => expect(await statusOf('/__heartbeat__')).toBe('200'));
  expect(await statusOf('/__backups__')).toBe('503');
  expect(await host.run('docker logs unmounted 2>&1')).toContain('/backups is not mounted');
});

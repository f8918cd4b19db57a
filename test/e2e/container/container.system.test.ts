/** The guide's installation on the oldest supported Docker engine. The part `docker` tests the rest of the guides. */

import { expect, jest, test } from '@jest/globals';
import { buildBaseImages } from '../../support/docker/base-images.ts';
import { currentSources, publish } from '../../support/docker/guides.ts';
import { startDockerHost } from '../../support/docker/host.ts';
import {
  connectClients,
  install,
  PUBLIC_URL,
  piclIdp,
  readCaddyCa,
  SERVER,
} from '../../support/docker/installation.ts';
import { acceptInvitation } from '../../support/invited-user.ts';
import { callStorageNode } from '../../support/storage-node.ts';

jest.setTimeout(1_800_000);

test('on Engine 20.10, the Compose commands start a server on which an invited user stores a record', async () => {
  await using host = await startDockerHost(20);
  expect(await host.run("docker version --format '{{.Server.Version}}'")).toMatch(/^20\.10\./);
  expect(await host.run("docker info --format '{{.Driver}}'")).toBe('overlay2');
  await buildBaseImages(host, ['.']);
  await publish(host, currentSources());

  expect(await install(host)).toContain(`${PUBLIC_URL}/admin#code=`);
  await connectClients(host, await readCaddyCa(host));
  const link = await piclIdp(host, 'accounts', 'invite', 'ana@example.org');
  const token = await acceptInvitation(link, SERVER);
  const path = '/storage/bookmarks/one';
  const headers = { 'content-type': 'application/json' };
  await callStorageNode(token, { method: 'PUT', path, headers, body: '{"payload":"a bookmark"}' });
  expect((await callStorageNode(token, { path })).body).toMatchObject({ payload: 'a bookmark' });
});

/** Service calls over TLS to a name with three addresses: certificates, and which commands are repeated. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from '@jest/globals';
import { createRemoteWriter } from '../../../app/dbwriter-protocol/remote-writer.ts';
import { ASSIGNMENT_COMMANDS, COMMANDS, NODE_COMMANDS } from '../../../app/dbwriter-protocol/table.ts';
import { createCa, createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { createServiceCaller, type ServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { until } from '../../../tools/waiting.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { startZones, type Zones } from '../../support/zones.ts';

const folder = tempDir();
let tls: { cert: string; key: string };
let servers: Zones;
let caller: ServiceCaller;
let warnings: unknown[];

beforeAll(async () => {
  const ca = await createCa('test CA', Date.now());
  const leaf = await createNodeCertificate(ca, { domainNames: ['service.test'] }, Date.now());
  tls = { cert: leaf.certificatePem, key: leaf.privateKeyPem };
  await writeFile(join(folder, 'ca.pem'), ca.certificatePem);
});
afterEach(async () => {
  await caller.close();
  await servers.close();
});

async function open({ hostname = 'service.test', idempotent = false } = {}): Promise<void> {
  servers = await startZones(tls);
  warnings = [];
  caller = createServiceCaller({
    url: `https://${hostname}:${servers.port}`,
    secrets: { current: { id: 'webhead-1', key: 'aa'.repeat(32) } },
    connectionsMax: 100,
    callsMax: 100,
    timeoutMs: 600_000,
    authorityFile: join(folder, 'ca.pem'),
    resolve: async () => servers.zones.map(({ ip }) => ip),
    log: { ...SILENT, warn: (fields: unknown) => void warnings.push(fields) },
    idempotent,
  });
}

/** Makes the first request for each path fail as a load balancer does. @returns the paths that were requested again */
function failFirstRequests(): string[] {
  const seen = new Set<string>();
  const repeated: string[] = [];
  for (const zone of servers.zones)
    zone.handle = ({ url = '' }, response) => {
      if (seen.has(url)) repeated.push(url);
      else response.writeHead(504, { 'content-type': 'text/html' });
      seen.add(url);
      response.end('{}');
    };
  return repeated;
}

test('the certificate must be for the name, on every address', async () => {
  await open({ hostname: 'other.test' });
  await expect(caller.call('/write', {})).rejects.toMatchObject({ cause: { code: 'ERR_TLS_CERT_ALTNAME_INVALID' } });
  expect(servers.zones.flatMap(({ paths }) => paths)).toEqual([]);
});

test('a call that could not be sent goes to the next address, even if it is not idempotent', async () => {
  await open();
  const [a, b, c] = servers.zones;
  await Promise.all(servers.zones.map(() => caller.get('/read')));
  // These two responded a moment ago, so a write does not wait for a probe. Their new connections fail in the handshake.
  a.refuseConnections();
  b.refuseConnections();
  const count = 12;
  const responses = await Promise.all(Array.from({ length: count }, () => caller.call('/write', {})));
  expect(responses.filter(({ statusCode }) => statusCode === 200)).toHaveLength(count);
  expect([a, b, c].flatMap((zone) => zone.requests()).filter((path) => path === '/write')).toHaveLength(count);
});

test('a dropped address is logged', async () => {
  await open();
  servers.zones[1].refuseConnections();
  await until('the drop', async () => (await caller.get('/read')).statusCode === 200 && warnings.length > 0);
  expect(warnings).toContainEqual(expect.objectContaining({ reason: `127.0.0.12 of service.test:${servers.port}` }));
});

test('a caller whose calls are all idempotent repeats them', async () => {
  await open({ idempotent: true });
  failFirstRequests();
  expect(await caller.call('/v1/certificates', {})).toEqual({ statusCode: 200, body: {} });
});

test('only commands that are safe to repeat are sent again after a gateway error', async () => {
  await open();
  const repeated = failFirstRequests();
  const writer = createRemoteWriter({ ...COMMANDS, ...ASSIGNMENT_COMMANDS, ...NODE_COMMANDS }, { caller });
  for (const command of Object.values(writer)) await command({} as never).catch(() => undefined);
  expect(repeated.map((path) => path.replace('/v1/commands/', '')).sort()).toEqual([
    'applyAccountEvent',
    'measureSyncData',
    'securityStatus',
    'settleUser',
    'touchSession',
  ]);
});

test.each([
  ['accountLogin', 1],
  ['accountCreate', 0],
  ['passwordChange', 0],
] as const)(
  'the limit check for %s is repeated %i times, as only that of a login counts nothing',
  async (action, times) => {
    await open();
    const repeated = failFirstRequests();
    const checked = createRemoteWriter(COMMANDS, { caller }).checkLimit({ action, clientAddress: '192.0.2.1' });
    await checked.catch(() => undefined);
    expect(repeated).toHaveLength(times);
  },
);

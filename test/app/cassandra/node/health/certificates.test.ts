/** Tests reading certificate expiry from a node's PEM files. */

import { X509Certificate } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { renderNode } from '../../../../../app/cassandra/node/configuration/render.ts';
import { PEM_FILES } from '../../../../../app/cassandra/node/configuration/settings.ts';
import { daysLeft, getExpiries, readUsedCertificates } from '../../../../../app/cassandra/node/health/certificates.ts';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { nodeSecret, SMALL_NODE } from '../configuration/node.ts';

const NOW = Date.parse('2026-12-22T12:00:00Z');

let folder = '';
beforeEach(() => {
  folder = tempDir();
});

test('reports the certificate that expires first', async () => {
  const [older, newer] = await Promise.all([NOW - 700 * DAY_MS, NOW].map((at) => nodeSecret(SMALL_NODE.address, at)));
  if (older === undefined || newer === undefined) throw new TypeError('there are two secrets');
  const { clients, clientsAuthorityPem } = older;
  const files = renderNode(SMALL_NODE, { ...newer, clients, clientsAuthorityPem }, { now: NOW });
  for (const { name, text } of files) await writeFile(join(folder, name), text);
  const used = await readUsedCertificates(folder);
  expect(getExpiries(used)).toEqual({ internode: '2028-12-21T12:00:00.000Z', clients: '2027-01-21T12:00:00.000Z' });
  expect(daysLeft(getExpiries(used), NOW)).toBe(30);
  expect(daysLeft(getExpiries(used), NOW + 31 * DAY_MS)).toBe(-1);
  expect(used.clients.authorities.map(({ fingerprint }) => fingerprint)).toEqual([
    new X509Certificate(clientsAuthorityPem).fingerprint256,
  ]);
});

test('names a file without a certificate, but does not quote its contents', async () => {
  for (const name of Object.values(PEM_FILES)) await writeFile(join(folder, name), 'secret');
  await expect(readUsedCertificates(folder)).rejects.toThrow(/^[a-z-]+\.pem has no certificate$/);
});

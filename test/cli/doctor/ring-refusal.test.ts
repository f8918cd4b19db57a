/**
 * Tests how `picl-idp doctor` reports failed Cassandra logins. A bad response is an error, but an unreachable endpoint
 * is not.
 */

import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { beforeAll, expect, test } from '@jest/globals';
import { type CertifiedKey, createCa, createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { DAY_MS } from '../../../app/platform/durations.ts';
import type { ClusterTarget } from '../../../cli/cassandra/cluster/target.ts';
import { checkCassandra } from '../../../cli/doctor/cassandra.ts';

const HOST = '127.0.0.1';
const NAME = 'ring-1.ring.test';
const NO_QUORUM = 'Unable to perform authentication: Cannot achieve consistency level LOCAL_QUORUM';
/** @see native protocol, version 4, section 2 */
const OPCODE = { error: 0, startup: 1, authenticate: 3, options: 5, supported: 6 } as const;
const HEADER_BYTES = 9;
const YEAR_MS = 365 * DAY_MS;

let authority: CertifiedKey;
let certificate: CertifiedKey;
beforeAll(async () => {
  const now = Date.now();
  authority = await createCa('clients', now);
  certificate = await createNodeCertificate(authority, { address: HOST, domainNames: [NAME] }, now);
});

/** Returns doctor's only finding for a fake node that cannot authenticate. */
async function findOnly({
  port,
  authorityPem = authority.certificatePem,
  certificateName = NAME,
  presented = certificate,
}: {
  port?: number;
  authorityPem?: string;
  certificateName?: string;
  presented?: CertifiedKey;
}) {
  const sockets = new Set<TLSSocket>();
  const server = createServer({ cert: presented.certificatePem, key: presented.privateKeyPem }, (socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).on('data', (frame: Buffer) => socket.write(answer(frame)));
  });
  await new Promise<void>((done) => server.listen(0, HOST, done));
  const target: ClusterTarget = {
    cliArguments: 'prod',
    plan: { name: 'prod', dataCentres: [], nodes: [] },
    contact: { host: HOST, port: port ?? (server.address() as AddressInfo).port, certificateName },
    otherContacts: [],
    login: async (role) => ({ username: role, password: 'any', authorityPem }),
    journals: new Map(),
    accountsHost: 'accounts.example',
    readBackups: async () => new Map(),
    openHosts: () => {
      throw new RangeError('doctor must not query instances after a failed login');
    },
  };
  const findings = await checkCassandra(target);
  for (const socket of sockets) socket.destroy();
  server.close();
  expect(findings).toHaveLength(1);
  return findings[0];
}

function answer(frame: Buffer): Buffer {
  switch (frame[4]) {
    case OPCODE.options:
      return framed(frame, OPCODE.supported, Buffer.alloc(2));
    case OPCODE.startup:
      return framed(frame, OPCODE.authenticate, text('org.apache.cassandra.auth.PasswordAuthenticator'));
    default:
      return framed(frame, OPCODE.error, Buffer.concat([Buffer.from([0, 0, 1, 0]), text(NO_QUORUM)]));
  }
}

/** Builds a response frame with the request's stream ID. */
function framed(question: Buffer, opcode: number, body: Buffer): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt8(0x84, 0);
  question.copy(header, 2, 2, 4);
  header.writeUInt8(opcode, 4);
  header.writeUInt32BE(body.length, 5);
  return Buffer.concat([header, body]);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(`  ${value}`);
  bytes.writeUInt16BE(value.length);
  return bytes;
}

test('reports a wrong CA as an error', async () => {
  const { certificatePem: authorityPem } = await createCa('another', Date.now());
  expect(await findOnly({ authorityPem })).toMatchObject({
    verdict: 'fault',
    detail: expect.stringContaining('was not signed by the CA in the secret of role operator'),
    remedy: 'authorityPem of that secret must be the certificate of the secret ring-authority/clients',
  });
});

test('reports a certificate name mismatch as an error', async () => {
  expect(await findOnly({ certificateName: 'ring.internal.idp.example.org' })).toMatchObject({
    verdict: 'fault',
    detail: expect.stringContaining('is not for ring.internal.idp.example.org but for'),
    remedy: 'pass a Cassandra node or its load balancer as --contact HOST:PORT',
  });
});

test('reports an expired certificate as an error', async () => {
  const identity = { address: HOST, domainNames: [NAME] } as const;
  const presented = await createNodeCertificate(authority, identity, Date.now() - 3 * YEAR_MS);
  expect(await findOnly({ presented })).toMatchObject({
    verdict: 'fault',
    detail: expect.stringMatching(/^the certificate at [\d.:]+ is not valid now \(CERT_HAS_EXPIRED\)$/),
    remedy: expect.stringContaining('renew the certificate'),
  });
});

test('reports unavailable authentication as an error', async () => {
  expect(await findOnly({})).toMatchObject({
    verdict: 'fault',
    detail: expect.stringMatching(`cannot check logins: .*${NO_QUORUM}$`),
    remedy: 'start the Cassandra nodes that are down',
  });
});

test('does not report an unreachable endpoint as an error', async () => {
  expect(await findOnly({ port: 1 })).toEqual({
    subject: 'ring at 127.0.0.1:1',
    verdict: 'cannot-tell',
    detail: expect.stringContaining('no Cassandra node responds at 127.0.0.1:1: connect ECONNREFUSED'),
  });
});

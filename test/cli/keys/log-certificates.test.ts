/** Tests the log-shipping certificates with real mutual TLS connections on localhost. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Server } from 'node:tls';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createLogCa, createLogCertificate } from '../../../app/cli/keys/log-certificates.ts';
import type { LogCertificate } from '../../../app/platform/log/log-certificate.ts';

const ROUTERS = 'logs.internal.example.org';
const AGENTS = 'agent.logs.internal.example.org';

let agent: LogCertificate;
let untrusted: LogCertificate;
let server: Server;

const optionsOf = ({ authority, certificate, privateKey }: LogCertificate) => ({
  ca: authority,
  cert: certificate,
  key: privateKey,
});

beforeAll(async () => {
  const now = Date.now();
  const authority = await createLogCa('test', now);
  agent = await createLogCertificate(authority, AGENTS, now);
  untrusted = await createLogCertificate(await createLogCa('test', now), AGENTS, now);
  const router = await createLogCertificate(authority, ROUTERS, now);
  server = createServer({ ...optionsOf(router), requestCert: true, rejectUnauthorized: true }, (socket) =>
    socket.end(socket.getPeerCertificate().subjectaltname ?? 'nobody'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => new Promise((closed) => server.close(closed)));

/** Connects with a client certificate and returns the server's response. */
async function connectAs(sender: LogCertificate, servername = ROUTERS): Promise<string> {
  const { port } = server.address() as AddressInfo;
  const socket = connect({ ...optionsOf(sender), host: '127.0.0.1', port, servername });
  let text = '';
  for await (const chunk of socket) text += chunk;
  return text;
}

test('an agent and a router authenticate each other by DNS name', async () =>
  expect(await connectAs(agent)).toBe(`DNS:${AGENTS}`));

test('an agent rejects a router with the wrong DNS name', () =>
  expect(connectAs(agent, 'search.internal.example.org')).rejects.toMatchObject({
    code: 'ERR_TLS_CERT_ALTNAME_INVALID',
  }));

test('a router rejects a certificate from a different CA with the same name', async () => {
  const refused = once(server, 'tlsClientError');
  // With TLS 1.3, the client sees the rejection after the handshake, as an error or an empty response.
  expect(await connectAs({ ...untrusted, authority: agent.authority }).catch(() => '')).toBe('');
  expect((await refused)[0]).toBeInstanceOf(Error);
});

test('an agent that trusts a different CA rejects the router', () =>
  expect(connectAs({ ...agent, authority: untrusted.authority })).rejects.toThrow(/certificate|signature/));

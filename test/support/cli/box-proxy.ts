/** A TLS proxy for a production box with closed sign-up, whose CA this process and its children trust. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import tls from 'node:tls';
import { findPorts } from '../../../app/box/network/ports.ts';
import { createCa, createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { tempDir } from '../temp-dir.ts';

export type Fault = readonly [status: number, body: string, type?: string];

/** With these, the smoke test goes on to check the body of a storage response. */
const SYNC_TIMESTAMPS = { 'x-last-modified': '1.00', 'x-weave-timestamp': '1.00' };

/** @param findFault returns the proxy's own response to a request, if it has one */
export async function startBoxProxy(
  cleanup: AsyncDisposableStack,
  findFault: (method: string, path: string) => Fault | undefined = () => undefined,
): Promise<{ readonly url: string; readonly boxParameters: readonly string[] }> {
  const ports = await findPorts({ proxy: 0, accounts: 0, tokens: 0, storage: 0 });
  const url = `https://127.0.0.1:${ports.proxy}`;
  const ca = await createCa('test', Date.now());
  process.env['NODE_EXTRA_CA_CERTS'] = join(tempDir(), 'ca.pem');
  writeFileSync(process.env['NODE_EXTRA_CA_CERTS'], ca.certificatePem);
  cleanup.adopt(tls.getCACertificates(), tls.setDefaultCACertificates);
  tls.setDefaultCACertificates([ca.certificatePem]);
  const issued = await createNodeCertificate(ca, { address: '127.0.0.1', domainNames: ['localhost'] }, Date.now());
  const proxy = createServer({ cert: issued.certificatePem, key: issued.privateKeyPem }, (incoming, reply) => {
    const { method = '', url: path = '' } = incoming;
    const fault = findFault(method, path);
    if (fault !== undefined) {
      const [status, body, type = 'text/plain'] = fault;
      return void reply.writeHead(status, { 'content-type': type, ...SYNC_TIMESTAMPS }).end(body);
    }
    const port = { '/1.0/': ports.tokens, '/1.5/': ports.storage }[path.slice(0, 5)] ?? ports.accounts;
    const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.1' };
    const outgoing = request({ host: '127.0.0.1', port, method, path, headers }, (response) =>
      response.pipe(reply.writeHead(response.statusCode ?? 502, response.headers)),
    );
    incoming.pipe(outgoing).on('error', () => reply.destroy());
  });
  // The forwarded `Keep-Alive` header promises more than Node's default.
  proxy.keepAliveTimeout = 0;
  await once(proxy.listen(ports.proxy, '127.0.0.1'), 'listening');
  cleanup.defer(() => proxy.close().closeAllConnections());
  const options = `--production --no-mail --sign-up closed --processes 1 --url ${url} --port ${ports.accounts} --token-port ${ports.tokens} --storage-port ${ports.storage}`;
  return { url, boxParameters: options.split(' ') };
}

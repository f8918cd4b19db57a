/**
 * The baseline of the `sign.vs-services` benchmark. One minimal proxy per core replaces the public HTTP service, and
 * one minimal signing process replaces the keysigner.
 */

import cluster from 'node:cluster';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { promisify } from 'node:util';
import fastify from 'fastify';
import { Agent, request } from 'undici';
import { handleParentRequests } from './parent-requests.ts';

const PATH = '/v1/certificate/sign';
const signAsync = promisify(sign);

if (cluster.isPrimary) {
  handleParentRequests(async () => {
    const signerUrl = await forkServer({});
    for (let count = 1; count < availableParallelism(); count += 1) cluster.fork({ SIGNER: signerUrl });
    return { url: await forkServer({ SIGNER: signerUrl }) };
  });
} else {
  // A proxy receives the signer's URL in this variable. The process without the variable is the signer.
  const { SIGNER } = process.env;
  const app = fastify();
  app.post(PATH, SIGNER === undefined ? createSignHandler() : createProxyHandler(SIGNER));
  // Without `exclusive`, node:cluster would make the signer share its port with the proxies.
  const url = await app.listen({ host: '127.0.0.1', port: 0, exclusive: SIGNER === undefined });
  process.send?.(url);
}

async function forkServer(environment: Readonly<Record<string, string>>): Promise<string> {
  const [url] = await once(cluster.fork(environment), 'message');
  return url;
}

function createSignHandler() {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  return async ({ body }: { readonly body: unknown }) => {
    const signature = await signAsync('sha256', Buffer.from(JSON.stringify(body)), privateKey);
    return { cert: signature.toString('base64url') };
  };
}

function createProxyHandler(signerUrl: string) {
  const dispatcher = new Agent();
  const headers = { 'content-type': 'application/json' };
  return async ({ body }: { readonly body: unknown }) => {
    const response = await request(signerUrl + PATH, {
      dispatcher,
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    return response.body.json();
  };
}

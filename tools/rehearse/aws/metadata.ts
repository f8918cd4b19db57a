/**
 * Emulates the instance metadata service (IMDSv2 only) in a rehearsal (the local emulation of AWS). One server serves
 * all instances, and identifies each by its source IP address.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { EmulatedAccount, InstanceManager } from '../types.ts';
import { metadataValues, readPath } from './metadata-values.ts';

const TOKEN_SECONDS_MAX = 21_600;
const TTL_HEADER = 'x-aws-ec2-metadata-token-ttl-seconds';
const TOKEN_HEADER = 'x-aws-ec2-metadata-token';
/** Matches the API version prefix, such as a date or `latest`. */
const VERSION_PREFIX = /^\/(latest|\d{4}-\d{2}-\d{2}|1\.0)\/?/;

/** Status, body and headers. */
type MetadataResponse = readonly [number, string, Readonly<Record<string, string>>?];
const NOT_FOUND: MetadataResponse = [404, 'not found'];

interface MetadataOptions {
  readonly machines: Pick<InstanceManager, 'running'>;
  readonly host: string;
  readonly port: number;
}

export interface MetadataServer {
  readonly port: number;
  close(): Promise<void>;
}

export async function startMetadata(
  { account, registry }: Pick<EmulatedAccount, 'account' | 'registry'>,
  { machines: instances, host, port }: MetadataOptions,
): Promise<MetadataServer> {
  const tokens = createTokenIssuer();
  const handleRequest = (request: IncomingMessage): MetadataResponse => {
    const address = request.socket.remoteAddress?.replace('::ffff:', '') ?? '';
    const instance = instances.running.find(({ links }) => links.some((link) => link.address === address));
    if (instance === undefined) return [403, `no instance has the address ${address}`];
    if (request.method === 'PUT') return handleTokenRequest(request, (seconds) => tokens.issue(address, seconds));
    if (!tokens.isValid(address, request.headers[TOKEN_HEADER])) return [401, 'a token is required'];
    const [pathname = ''] = (request.url ?? '').split('?');
    if (!VERSION_PREFIX.test(pathname)) return NOT_FOUND;
    const values = metadataValues(instance, { account, registry, now: Date.now() });
    const value = readPath(values, pathname.replace(VERSION_PREFIX, ''));
    return value === undefined ? NOT_FOUND : [200, value];
  };
  const server = createServer((request, response) => {
    const [status, text, headers = {}] = handleRequest(request);
    response.writeHead(status, { 'content-type': 'text/plain', server: 'EC2ws', ...headers }).end(text);
  });
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(port, host, resolve));
  return {
    port: (server.address() as AddressInfo).port,
    close: async () => {
      server.close().closeAllConnections();
    },
  };
}

function handleTokenRequest(
  { url, headers }: IncomingMessage,
  issueToken: (seconds: number) => string,
): MetadataResponse {
  // AWS rejects proxied requests, because a proxy that runs on an instance would otherwise expose the instance's
  // credentials to the proxy's clients.
  if (headers['x-forwarded-for'] !== undefined) return [403, 'proxied requests are not allowed'];
  if (url !== '/latest/api/token') return NOT_FOUND;
  const seconds = Number(headers[TTL_HEADER]);
  if (!Number.isInteger(seconds) || seconds < 1 || seconds > TOKEN_SECONDS_MAX) {
    return [400, `${TTL_HEADER} must be from 1 to ${TOKEN_SECONDS_MAX}`];
  }
  return [200, issueToken(seconds), { [TTL_HEADER]: String(seconds) }];
}

/**
 * Issues and verifies stateless tokens. A token holds its expiry time and an HMAC of that time and the client address.
 */
function createTokenIssuer() {
  const secret = randomBytes(32);
  const sign = (address: string, expiresAt: string) =>
    createHmac('sha256', secret).update(`${address} ${expiresAt}`).digest('base64url');
  return {
    issue: (address: string, seconds: number) => {
      const expiresAt = String(Date.now() + seconds * 1000);
      return `${expiresAt}.${sign(address, expiresAt)}`;
    },
    isValid: (address: string, token: string | string[] | undefined) => {
      const [expiresAt = '', signature = ''] = String(token ?? '').split('.');
      const expected = Buffer.from(sign(address, expiresAt));
      const actual = Buffer.from(signature);
      return expected.length === actual.length && timingSafeEqual(expected, actual) && Number(expiresAt) > Date.now();
    },
  };
}

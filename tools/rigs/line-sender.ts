/** A test RELP client that sends lines like a log agent and counts acknowledgements. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type TLSSocket } from 'node:tls';
import { type CertifiedKey, createCa, createNodeCertificate } from '../../app/platform/certificates/certificates.ts';

const ROUTER_NAME = 'logs.internal.example.org';

export interface LogIdentities {
  readonly authority: CertifiedKey;
  readonly router: CertifiedKey;
  readonly agent: CertifiedKey;
  /** The secret reference for the router's certificate. */
  readonly reference: string;
}

/** Creates a CA with router and agent certificates, and writes the router's secret into the folder. */
export async function makeIdentities(folder: string): Promise<LogIdentities> {
  const now = Date.now();
  const authority = await createCa('logs', now);
  const certify = (name: string) =>
    createNodeCertificate(authority, { address: '127.0.0.1', domainNames: [name] }, now);
  const [router, agent] = await Promise.all([certify(ROUTER_NAME), certify('agent.logs.internal.example.org')]);
  const path = join(folder, 'certificate.json');
  await writeIdentity(path, authority, router);
  return { authority, router, agent, reference: `file:${path}` };
}

export async function writeIdentity(path: string, authority: CertifiedKey, own: CertifiedKey): Promise<void> {
  const { certificatePem: certificate, privateKeyPem: privateKey } = own;
  const text = JSON.stringify({ authority: authority.certificatePem, certificate, privateKey });
  await writeFile(path, text, { mode: 0o600 });
}

export interface LineSender {
  readonly socket: TLSSocket;
  /** The router's most recent responses, as raw text. */
  responses(): string;
  /** Sends lines without waiting for acknowledgements. */
  send(lines: readonly string[]): void;
  /** The number of acknowledged lines. */
  acknowledged(): number;
  readonly closed: Promise<void>;
}

/** Connects and opens a session. @throws when the connection fails */
export async function openSender(
  port: number,
  { authority, agent }: Pick<LogIdentities, 'authority' | 'agent'>,
): Promise<LineSender> {
  const socket = connect({
    host: '127.0.0.1',
    port,
    servername: ROUTER_NAME,
    ca: authority.certificatePem,
    cert: agent.certificatePem,
    key: agent.privateKeyPem,
  });
  let responses = '';
  let acknowledged = 0;
  let number = 1;
  socket.on('data', (bytes) => {
    responses = (responses + bytes.toString()).slice(-10_000);
    acknowledged += bytes.toString('latin1').split('rsp 6 200 OK\n').length - 1;
  });
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  await new Promise<void>((resolve, reject) => {
    socket.once('secureConnect', resolve);
    socket.once('error', reject);
  });
  // Later errors are observed through `closed`.
  socket.on('error', () => undefined);
  const offer = 'relp_version=0\nrelp_software=test\ncommands=syslog';
  socket.write(`1 open ${offer.length} ${offer}\n`);
  return {
    socket,
    responses: () => responses,
    acknowledged: () => acknowledged,
    closed,
    send: (lines) => {
      const frames = lines.map((line) => {
        number += 1;
        return `${number} syslog ${Buffer.byteLength(line)} ${line}\n`;
      });
      socket.write(frames.join(''));
    },
  };
}

/** Wraps a log line in an agent's envelope. @param fields the log line's own fields */
export function envelope(fields: object, origin: object = {}): string {
  const at = { machine: 'i-0123', role: 'webhead', region: 'us-east-1', release: 'abcdef012345' };
  return JSON.stringify({
    ...at,
    file: 'webhead/20261222T101500123Z-7.log',
    offset: 0,
    ...origin,
    line: JSON.stringify(fields),
  });
}

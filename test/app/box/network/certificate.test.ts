/** Tests how the box issues, renews and trusts its HTTPS certificate. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { rootCertificates } from 'node:tls';
import { beforeEach, expect, test } from '@jest/globals';
import { SMTPServer } from 'smtp-server';
import { futureCertificateWarning, openCertificate } from '../../../../app/box/network/certificate.ts';
import { forkRole } from '../../../../app/box/processes/role-process.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const NOW = Date.UTC(2026, 0, 1);

let folder: string;
beforeEach(() => {
  folder = tempDir();
});

const opened = async (now = NOW, listenHost?: string) => {
  const files = await openCertificate(folder, now, listenHost);
  const [authority, own] = [files.authorityFile, files.certificateFile].map(
    (file) => new X509Certificate(readFileSync(file)),
  );
  return { authority, own, key: createPrivateKey(readFileSync(files.keyFile)) };
};

test('issues a certificate for localhost and discards the CA key', async () => {
  const { authority, own, key } = await opened();
  expect(own?.checkIssued(authority as X509Certificate)).toBe(true);
  expect(own?.checkIP('127.0.0.1')).toBe('127.0.0.1');
  expect(own?.checkHost('localhost')).toBe('localhost');
  expect(own?.checkHost('example.org')).toBeUndefined();
  expect([own?.checkPrivateKey(key), authority?.checkPrivateKey(key)]).toEqual([true, false]);
  expect([own?.ca, authority?.ca]).toEqual([false, true]);
  expect(readdirSync(folder).sort()).toEqual(['authority.pem', 'certificate.pem', 'private-key.pem']);
});

test('reuses the certificate until 30 days before it expires', async () => {
  const first = await opened();
  const later = await opened(NOW + 699 * DAY_MS);
  expect(later.own?.fingerprint256).toBe(first.own?.fingerprint256);
  const last = await opened(NOW + 701 * DAY_MS);
  expect(last.own?.fingerprint256).not.toBe(first.own?.fingerprint256);
  expect(last.own?.checkIssued(last.authority as X509Certificate)).toBe(true);
});

test('keeps a certificate from the future, and names both possible fixes', async () => {
  expect(futureCertificateWarning(await openCertificate(folder, NOW), NOW)).toBeUndefined();
  const files = await openCertificate(folder, 0);
  expect(files.isReplaced).toBe(false);
  expect(futureCertificateWarning(files, 0)).toContain(`correct the clock, or if that is right, delete ${folder}`);
});

test.each([
  ['0.0.0.0', '127.0.0.1'],
  ['192.0.2.7', '192.0.2.7'],
  ['::1', '::1'],
])('reissues the certificate when the listen address changes to %s, for %s', async (host, address) => {
  const other = await opened(NOW, '192.0.2.1');
  const { own } = await opened(NOW, host);
  expect(own?.checkIP(address)).toBe(address);
  expect(own?.fingerprint256).not.toBe(other.own?.fingerprint256);
  expect((await opened(NOW, host)).own?.fingerprint256).toBe(own?.fingerprint256);
});

test('child processes inherit NODE_EXTRA_CA_CERTS, and explain an untrusted certificate', async () => {
  const { authorityFile, certificateFile, keyFile } = await openCertificate(folder, Date.now());
  const server = new SMTPServer({
    key: readFileSync(keyFile),
    cert: readFileSync(certificateFile),
    disabledCommands: ['AUTH'],
    onData: (stream, _session, done) => void stream.on('end', done).resume(),
  });
  // A client that does not trust the certificate drops the connection.
  server.on('error', () => undefined);
  server.listen(0, '127.0.0.1');
  await once(server.server, 'listening');
  const { port } = server.server.address() as AddressInfo;
  const sendWithExtraCa = async (extraFile: string) => {
    const before = process.env['NODE_EXTRA_CA_CERTS'];
    process.env['NODE_EXTRA_CA_CERTS'] = extraFile;
    const printed = Promise.withResolvers<string>();
    const program = resolve('test/app/box/children/mailing.ts');
    forkRole({
      program,
      settings: { MAIL_PORT: String(port) },
      nodeFlags: [],
      output: (stream) => void text(stream).then((all) => all !== '' && printed.resolve(all)),
    });
    process.env['NODE_EXTRA_CA_CERTS'] = before ?? '';
    return printed.promise;
  };
  expect(await sendWithExtraCa(authorityFile)).toBe('sent');
  expect(await sendWithExtraCa('')).toBe(
    `the mail transport failed: the certificate of 127.0.0.1:${port} is not signed by a trusted CA: set NODE_EXTRA_CA_CERTS to the CA certificate file (SELF_SIGNED_CERT_IN_CHAIN)`,
  );
  const derFile = join(folder, 'exported.cer');
  writeFileSync(derFile, new X509Certificate(readFileSync(authorityFile)).raw);
  expect(await sendWithExtraCa(derFile)).toMatch(/names .*exported\.cer, from which no PEM certificate .* -inform DER/);
  const otherFile = join(folder, 'other.pem');
  writeFileSync(otherFile, rootCertificates[0] ?? '');
  expect(await sendWithExtraCa(otherFile)).toContain(`add the CA certificate to ${otherFile}`);
  await new Promise<void>((resolve) => server.close(() => resolve()));
});

test.each(['authority.pem', 'certificate.pem', 'private-key.pem'])(
  'replaces an empty %s and reports the replacement',
  async (name) => {
    expect((await openCertificate(folder, NOW)).isReplaced).toBe(false);
    writeFileSync(join(folder, name), '');
    expect((await openCertificate(folder, NOW)).isReplaced).toBe(true);
    const { own, key } = await opened();
    expect(own?.checkPrivateKey(key)).toBe(true);
  },
);

/**
 * Runs inside the container, which has only a loopback interface. It starts the server behind a TLS proxy, invites a
 * user, syncs, backs up and restores, and prints what it saw as JSON.
 */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { promisify } from 'node:util';
import { acceptInvitation } from '../../support/invited-user.ts';
import { callStorageNode } from '../../support/storage-node.ts';
import { eventually } from '../../support/until.ts';

interface Plan {
  readonly url: string;
  readonly command: readonly [string, ...string[]];
  readonly health: readonly [string, ...string[]];
  readonly tls: { readonly cert: string; readonly key: string };
}

const { url, command, health, tls }: Plan = JSON.parse(readFileSync('/mnt/plan.json', 'utf8'));
const run = promisify(execFile);
const shell = async (line: string) => (await run('sh', ['-c', line])).stdout;
const checkHealth = () => run(health[0], health.slice(1));

createServer(tls, (incoming, response) => {
  const { method, url: path = '' } = incoming;
  const port = { '/1.0/': 9002, '/1.5/': 8000 }[path.slice(0, 5)] ?? 9000;
  const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.1', 'x-forwarded-proto': 'https' };
  const forwarded = request({ host: '127.0.0.1', port, method, path, headers }, (upstream) =>
    upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers)),
  );
  incoming.pipe(forwarded).on('error', () => response.destroy());
}).listen(Number(new URL(url).port), '127.0.0.1');

const server = spawn(command[0], command.slice(1), { stdio: ['ignore', 2, 2] });
const healthy = (await eventually(checkHealth, { timeoutMs: 600_000, everyMs: 2000 })).stdout.trim();
const token = await acceptInvitation(await shell('picl-idp accounts invite ana@example.org'), {
  url,
  tokensUrl: `${url}/1.0/sync/1.5`,
});
const path = '/storage/bookmarks/one';
await callStorageNode(token, {
  method: 'PUT',
  path,
  headers: { 'content-type': 'application/json' },
  body: '{"payload":"a bookmark"}',
});
const { payload } = (await callStorageNode(token, { path })).body;
await shell('TMPDIR=/data picl-idp backup - > /tmp/backup.tar.gz');
server.kill('SIGTERM');
const [exitCode] = await once(server, 'exit');
await shell('picl-idp restore - < /tmp/backup.tar.gz');
const stoppedHealth = await checkHealth().catch(({ code }) => code);
const root = /^\S+ \/ \S+ (r[ow])/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
console.log(JSON.stringify({ uid: process.getuid?.(), root, healthy, payload, exitCode, stoppedHealth }));
process.exit(0);

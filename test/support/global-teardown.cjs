// Jest's global teardown. It stops the shared Cassandra cluster and OpenSearch and waits for them. They also exit by
// themselves if Jest is killed.

const { readFileSync, readdirSync, existsSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');

const END_MS_MAX = 20_000;
const POLL_INTERVAL_MS = 50;

module.exports = async () => {
  const kinds = ['ring', 'search'].map((kind) => `picl-idp-${kind}-${process.pid}-`);
  const own = readdirSync(tmpdir()).filter((name) => kinds.some((kind) => name.startsWith(kind)));
  for (const folder of own.map((name) => join(tmpdir(), name))) await end(folder);
};

async function end(folder) {
  const supervisor = join(folder, 'supervisor.pid');
  // A host that cannot run Cassandra has the directory but no supervisor.
  if (!existsSync(supervisor)) return rmSync(folder, { recursive: true, force: true });
  try {
    process.kill(Number(readFileSync(supervisor, 'utf8')), 'SIGTERM');
  } catch {
    return;
  }
  const deadline = Date.now() + END_MS_MAX;
  while (existsSync(folder) && Date.now() < deadline) await sleep(POLL_INTERVAL_MS);
}

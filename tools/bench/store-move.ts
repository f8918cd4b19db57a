/**
 * Measures `picl-idp store move` from SQLite into MySQL: rows per CPU second of the command and the server together, and
 * the command's peak memory. Usage: `npx node tools/bench/store-move.ts ACCOUNTS...`
 */

import { spawn } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { openDataFolder } from '../../app/box/data-folder/data-folder.ts';
import { writeOperatorsFile } from '../../app/box/data-folder/operators-file.ts';
import type { SealingKeyring } from '../../app/domain/accounts/sealing.ts';
import { encryptSecrets } from '../../app/services/dbwriter/commands/account-secrets.ts';
import { readKeyring } from '../../app/services/dbwriter/keyring.ts';
import { startMysqlServer } from '../mysql/server.ts';
import { readCpuMs } from './cpu-time.ts';
import { insertInBulk } from './insert-in-bulk.ts';

const ROWS_PER_ACCOUNT = 6;
/** As in production, the server has a binary log, and its buffer pool holds the indexes. */
const VARIABLES = { log_bin: 'binlog', innodb_buffer_pool_size: '1G', innodb_redo_log_capacity: '1G' };
/** Reads the peak memory from /proc, because `maxRSS` includes what the parent process used before `exec`. */
const PRINT_USAGE = `data:text/javascript,import { readFileSync } from 'node:fs';
  const peakKiB = () => Number.parseInt(readFileSync('/proc/self/status', 'utf8').split('VmHWM:')[1]);
  process.on('exit', () => console.log(JSON.stringify({ ...process.resourceUsage(), maxRSS: peakKiB() })));`;

const sizes = process.argv.slice(2).map(Number);
if (sizes.length === 0 || !sizes.every((size) => Number.isInteger(size) && size > 0)) {
  console.error('expected one or more numbers of accounts, for example 20000 200000');
  process.exit(1);
}
for (const accounts of sizes) console.log(JSON.stringify(await measure(accounts)));

async function measure(accounts: number) {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await startMysqlServer({ variables: VARIABLES }), ({ stop }) => stop());
  const folder = join(server.folder, 'box');
  const mysqlFile = join(server.folder, 'move.json');
  await writeFile(mysqlFile, JSON.stringify({ url: server.url, ...server.logins.operator }), { mode: 0o600 });
  const data = await openDataFolder(folder);
  await writeOperatorsFile(data, { accountsUrl: 'https://accounts.example.org', dbwriterPort: 0 });
  await fill(data.sqliteFile, accounts, (await readKeyring(data.secrets.sealingKeyring)).keyring);
  data.unlock();

  const serverSeconds = async () => (await readCpuMs(Number(server.pid()))) / 1000;
  const serverBefore = await serverSeconds();
  const startedAt = performance.now();
  const move = ['cli/picl-idp.ts', 'store', 'move', '--data', folder, '--from', 'sqlite', '--to', `mysql:${mysqlFile}`];
  const child = spawn(process.execPath, ['--import', PRINT_USAGE, ...move], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [printed, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  if (code !== 0) throw new Error(`the move exited with code ${code}`);
  const usage: NodeJS.ResourceUsage = JSON.parse(printed.slice(printed.lastIndexOf('{')));
  const command = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  const mysqld = (await serverSeconds()) - serverBefore;
  const rows = accounts * ROWS_PER_ACCOUNT;
  return {
    accounts,
    rows,
    seconds: Math.round((performance.now() - startedAt) / 1000),
    cpuSeconds: { command: Number(command.toFixed(1)), mysqld: Number(mysqld.toFixed(1)) },
    rowsPerCpuSecond: Math.round(rows / (command + mysqld)),
    peakMiB: Math.round(usage.maxRSS / 1024),
  };
}

/** Each account has two sessions, two devices and a Sync user. */
function fill(file: string, count: number, keyring: SealingKeyring): Promise<void> {
  const now = Date.now();
  const key = Buffer.alloc(32);
  return insertInBulk({ file, count, progress: console.error }, (index, insert) => {
    const node = { service: 1, node: 'https://storage.example.org', capacity: count, current_load: count };
    if (index === 0) insert('nodes', { ...node, available: 0, downed: 0, backoff: 0 });
    const filler = hash('sha256', String(index));
    const uid = filler.slice(0, 32);
    const email = `user${index}@example.org`;
    const owner = { uid, generation: now, createdAt: now };
    insert('accounts', {
      ...owner,
      email,
      normalizedEmail: email,
      verified: 1,
      keysChangedAt: now,
      verifierVersion: 2,
      locale: 'en',
      authSalt: filler,
      sealedSecrets: encryptSecrets({ kA: key, wrapWrapKb: key, verifyHash: key }, owner, {
        keyring,
        random: randomBytes,
      }),
      sealedEmailCode: filler + uid,
    });
    for (const type of ['desktop', 'mobile']) {
      const storedId = hash('sha256', type + index);
      const id = storedId.slice(32);
      const userAgent = 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0';
      insert('sessions', {
        ...owner,
        storedId,
        sealedHawkKey: filler + id,
        lastAccessAt: now,
        userAgent,
        deviceId: id,
      });
      insert('devices', {
        uid,
        id,
        sessionStoredId: storedId,
        name: `Firefox on ${type}`,
        type,
        createdAt: now,
        pushCallback: filler.repeat(3),
        pushPublicKey: filler,
        pushAuthKey: id.slice(8),
        availableCommands: JSON.stringify({ 'open-uri': filler.repeat(6) }),
      });
    }
    const claims = { generation: now, keys_changed_at: now, client_state: uid };
    insert('users', { ...claims, service: 1, email: `${uid}@accounts.example.org`, created_at: now, nodeid: 1 });
  });
}

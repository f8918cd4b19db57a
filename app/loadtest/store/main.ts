/**
 * The entry point of `loadtest-store`, which accesses the account store directly. `seed` inserts test accounts, and
 * `probe` measures replication lag between regions. Both print one JSON object per line. On AWS they use the
 * configuration of a dbwriter, the service that writes to the store. On MySQL, `probe` uses that of a token server,
 * which reads the region's replica.
 */

import { parseArgs } from 'node:util';
import { describeError } from '../../platform/log/log-errors.ts';
import { readSecret } from '../../platform/settings/secrets.ts';
import { readDbwriterConfig } from '../../services/dbwriter/config.ts';
import { readTokenserverConfig } from '../../services/tokenserver/config.ts';
import { connectMysql } from '../../storage/mysql/connect.ts';
import { readReplicationRow } from '../../storage/mysql/replication/position.ts';
import { storeOf } from '../../storage/settings.ts';
import { seededAccounts } from '../seeded-accounts.ts';
import { probeMysql } from './mysql-probe.ts';
import { probe } from './probe.ts';
import { seed } from './seed.ts';
import { openBoxTarget, openCassandra, openDbwriterTarget } from './targets.ts';

const USAGE = 'seed --count N --secret REF [--data-dir DIR], or probe --region NAME --others A,B --seconds S';
const PROGRESS_INTERVAL_MS = 3000;
const STRING_OPTION = { type: 'string' } as const;

const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);

function invalidArgumentError(name: string, value: string | undefined, allowed: string): Error {
  return new Error(`${name}: ${value ? `got ${JSON.stringify(value)}` : 'is missing'}, allowed: ${allowed}`);
}

function parsePositiveInteger(name: string, value: string | undefined, max: number): number {
  if (/^[1-9]\d*$/.test(value ?? '') && Number(value) <= max) return Number(value);
  throw invalidArgumentError(name, value, `a whole number from 1 to ${max}`);
}

async function runSeed(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: { count: STRING_OPTION, secret: STRING_OPTION, 'data-dir': STRING_OPTION },
  });
  const { secret = '', 'data-dir': folder } = values;
  const count = parsePositiveInteger('--count', values.count, 2_000_000);
  // Leave the value out of the error, because the user may have passed the secret itself.
  if (!/^(file|secretsmanager):./.test(secret)) throw new Error('--secret: must be file:PATH or secretsmanager:NAME');
  const { target, keyring } = await (folder === undefined
    ? openDbwriterTarget(readDbwriterConfig(process.env))
    : openBoxTarget(folder));
  let lastPrintedAt = Date.now();
  const onProgress = (done: number): void => {
    if (Date.now() - lastPrintedAt < PROGRESS_INTERVAL_MS) return;
    lastPrintedAt = Date.now();
    print({ type: 'progress', done });
  };
  await seed(target, { accounts: seededAccounts(await readSecret(secret)), count, keyring, onProgress });
  await target.close();
  print({ type: 'seeded', count });
}

async function runProbe(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: { region: STRING_OPTION, others: STRING_OPTION, seconds: STRING_OPTION },
  });
  const seconds = parsePositiveInteger('--seconds', values.seconds, 4 * 86_400);
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop.abort());
  if (process.env['TOKENSERVER_STORE'] !== undefined) return runMysqlProbe(values.region, seconds, stop);
  const config = readDbwriterConfig(process.env);
  const region = config.DBWRITER_REGION;
  if (values.region !== region)
    throw invalidArgumentError('--region', values.region, `${region}, the region of this dbwriter`);
  const client = await openCassandra(config);
  const remoteDataCenters = client.dataCentres('picl').filter((name) => name !== region);
  const otherRegions = [...new Set((values.others ?? '').split(','))];
  if (!otherRegions.every((name) => remoteDataCenters.includes(name)))
    throw invalidArgumentError(
      '--others',
      values.others,
      remoteDataCenters.join(', ') || 'none, since the cluster has one region',
    );
  setTimeout(() => stop.abort(), seconds * 1000).unref();
  await probe({ client, region, now: Date.now, onSample: print }, otherRegions, stop.signal);
  await client.close();
}

async function runMysqlProbe(region: string | undefined, seconds: number, stop: AbortController): Promise<void> {
  const settings = storeOf('TOKENSERVER', readTokenserverConfig(process.env));
  if (settings.STORE !== 'mysql') throw invalidArgumentError('TOKENSERVER_STORE', settings.STORE, 'mysql');
  if (!region) throw invalidArgumentError('--region', region, 'the region of this token server');
  const { database, close } = await connectMysql(settings, { readOnly: true });
  setTimeout(() => stop.abort(), seconds * 1000).unref();
  await probeMysql({ read: () => readReplicationRow(database), region, now: Date.now, onSample: print }, stop.signal);
  await close();
}

try {
  const [command, ...args] = process.argv.slice(2);
  if (command !== 'seed' && command !== 'probe') throw invalidArgumentError('command', command, USAGE);
  await (command === 'seed' ? runSeed(args) : runProbe(args));
} catch (error) {
  // Exit explicitly, because open connections would keep the process alive.
  process.stderr.write(`loadtest-store: ${describeError(error).message}\n`, () => process.exit(1));
}

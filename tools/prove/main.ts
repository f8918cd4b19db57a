/**
 * `npm run prove`: fault-injection tests on a real two-region Cassandra cluster or MySQL pair. They check that
 * partitions, crashes and races lose no data.
 */

import { randomInt } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { explain } from '../../app/platform/text/explain.ts';
import { startTestCluster, useTestCluster } from '../rigs/cassandra/use-cluster.ts';
import { COMMAND_OUTPUT_PREFIX } from './environment/commands.ts';
import { openEnvironment, type StoreEnvironment } from './environment/environment.ts';
import { openMysqlEnvironment } from './mysql/environment.ts';
import { MYSQL_SCENARIOS } from './mysql/scenarios.ts';
import { formatScenarioReport, runScenario, type ScenarioReport } from './run-scenario.ts';
import type { Scenario } from './scenario.ts';
import { SCENARIOS } from './scenarios/all.ts';

const NAMES = { cassandra: SCENARIOS.map(({ name }) => name), mysql: MYSQL_SCENARIOS.map(({ name }) => name) };

interface Options {
  readonly store: keyof typeof NAMES;
  readonly json?: string;
  readonly only?: readonly string[];
  readonly safetyOnly: boolean;
  readonly scale: number;
  readonly seed: number;
}

const { store, json, only, safetyOnly, scale, seed } = new Command('npm run prove --')
  .description(
    "Tests the store's guarantees by injecting faults into a real Cassandra cluster (six nodes in two regions, plus a witness), or a MySQL primary and replica. Full scale takes hours.",
  )
  .addOption(new Option('--store <name>', 'the store to test').choices(Object.keys(NAMES)).default('cassandra'))
  .option('--json <file>', 'also write the results to this file')
  .option(
    '--only <names...>',
    `run only these scenarios: ${NAMES.cassandra.join(', ')}; with MySQL: ${NAMES.mysql.join(', ')}`,
  )
  .option(
    '--safety-only',
    'print missed latency and failure rate thresholds, but fail only on an outage or a broken guarantee',
    false,
  )
  .option('--scale <number>', 'workload size, where 1 is full scale', parseScale, 1)
  .option('--seed <number>', 'random seed, to reproduce an earlier run', Number, randomInt(2 ** 31))
  .parse()
  .opts<Options>();

const progress = (text: string) => {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${text}`);
  // Without a TTY, print only the output of operator commands and skip the rapidly changing counters.
  else if (text.includes(COMMAND_OUTPUT_PREFIX)) process.stderr.write(`${text}\n`);
};
const unknown = only?.find((name) => !NAMES[store].includes(name));
if (unknown !== undefined) fail(`--only: got ${unknown}. Must be one of ${NAMES[store].join(', ')}.`);
progress('starting the cluster');
if (store === 'mysql') await runAll(MYSQL_SCENARIOS, await openMysqlEnvironment().catch(fail));
else {
  /** PICL_IDP_RING names the directory of a test cluster that is already running. */
  const clusterPromise = process.env['PICL_IDP_RING'] === undefined ? startTestCluster() : useTestCluster();
  const cluster = await clusterPromise.catch(fail);
  await runAll(SCENARIOS, await openEnvironment({ cluster })).finally(() => cluster.close());
}

async function runAll<Environment extends StoreEnvironment>(
  scenarios: readonly Scenario<Environment>[],
  environment: Environment,
): Promise<void> {
  const reports: ScenarioReport[] = [];
  console.log(`seed ${seed}, scale ${scale}`);
  try {
    for (const scenario of scenarios.filter(({ name }) => only === undefined || only.includes(name))) {
      const report = await runScenario(scenario, { environment, seed, scale, progress });
      progress('');
      for (const line of formatScenarioReport(report)) console.log(line);
      reports.push(report);
      if (json !== undefined) await writeFile(json, `${JSON.stringify(reports, null, 2)}\n`);
    }
  } finally {
    await environment.close();
  }
  process.exitCode = reports.every(({ pass, isSafe }) => (safetyOnly ? isSafe : pass)) ? 0 : 1;
}

function fail(error: unknown): never {
  console.error(explain(error));
  process.exit(1);
}

function parseScale(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 1)) throw new InvalidArgumentError('Must be greater than 0 and at most 1.');
  return value;
}

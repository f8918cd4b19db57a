/**
 * `npm run prove`: fault-injection tests on a real two-region Cassandra cluster. They check that partitions, crashes
 * and races lose no data.
 */

import { randomInt } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { Command, InvalidArgumentError } from 'commander';
import { explain } from '../../app/cli/explain.ts';
import { startTestCluster, useTestCluster } from './cluster/use-cluster.ts';
import { COMMAND_OUTPUT_PREFIX } from './environment/commands.ts';
import { openEnvironment } from './environment/environment.ts';
import { formatScenarioReport, runScenario, type ScenarioReport } from './run-scenario.ts';
import { SCENARIOS } from './scenarios/all.ts';

const NAMES = SCENARIOS.map(({ name }) => name);

interface Options {
  readonly json?: string;
  readonly only?: readonly string[];
  readonly safetyOnly: boolean;
  readonly scale: number;
  readonly seed: number;
}

const { json, only, safetyOnly, scale, seed } = new Command('npm run prove --')
  .description(
    "Tests the store's guarantees by injecting faults into a real Cassandra cluster: six nodes in two regions, plus a witness. Full scale takes hours.",
  )
  .option('--json <file>', 'also write the results to this file')
  .option('--only <names...>', `run only these scenarios: ${NAMES.join(', ')}`, parseScenarioName)
  .option('--safety-only', 'print missed latency and availability thresholds, but do not fail on them', false)
  .option('--scale <number>', 'workload size, where 1 is full scale', parseScale, 1)
  .option('--seed <number>', 'random seed, to reproduce an earlier run', Number, randomInt(2 ** 31))
  .parse()
  .opts<Options>();

const progress = (text: string) => {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${text}`);
  // Without a TTY, print only the output of operator commands and skip the rapidly changing counters.
  else if (text.includes(COMMAND_OUTPUT_PREFIX)) process.stderr.write(`${text}\n`);
};
progress('starting the cluster');
/** PICL_IDP_RING names the directory of a test cluster that is already running. */
const clusterPromise = process.env['PICL_IDP_RING'] === undefined ? startTestCluster() : useTestCluster();
const cluster = await clusterPromise.catch((error: unknown) => {
  console.error(explain(error));
  process.exit(1);
});
const environment = await openEnvironment({ cluster });
const reports: ScenarioReport[] = [];
console.log(`seed ${seed}, scale ${scale}`);
try {
  for (const scenario of SCENARIOS.filter(({ name }) => only === undefined || only.includes(name))) {
    const report = await runScenario(scenario, { environment, seed, scale, progress });
    progress('');
    for (const line of formatScenarioReport(report)) console.log(line);
    reports.push(report);
    if (json !== undefined) await writeFile(json, `${JSON.stringify(reports, null, 2)}\n`);
  }
} finally {
  await environment.close();
  await cluster.close();
}
process.exitCode = reports.every(({ pass, isSafe }) => (safetyOnly ? isSafe : pass)) ? 0 : 1;

function parseScenarioName(name: string, previous: readonly string[] = []): readonly string[] {
  if (!NAMES.includes(name)) throw new InvalidArgumentError(`Must be one of ${NAMES.join(', ')}.`);
  return [...previous, name];
}

function parseScale(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 1)) throw new InvalidArgumentError('Must be greater than 0 and at most 1.');
  return value;
}

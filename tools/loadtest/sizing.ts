/**
 * Extrapolates from a load test how many instances prod needs, and estimates prod's monthly cost at the average request
 * rate in regions/criteria.ts.
 */

import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { explain } from '../../app/platform/text/explain.ts';
import { TARGET_UTILIZATION } from '../../cli/cost/assumptions.ts';
import { priceEnvironment, withoutSync } from '../../cli/cost/price-environment.ts';
import { readAssembly, stacksOf } from '../../cli/topology/assembly.ts';
import { usableVcpus } from '../../lib/model/server-role.ts';
import { instanceTypeFacts } from '../../regions/aws-facts.ts';
import { criteriaOf } from '../../regions/criteria.ts';
import { servingStore, twoRegionsOf } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import type { ClusterSize } from '../../regions/schema.ts';
import type { RoleCpu } from './result.ts';
import type { BusyCores } from './targets/target.ts';
import type { Evidence } from './verdict/evidence.ts';

/**
 * The smallest fraction of the full load that can be extrapolated. Below it, health checks and JIT warm-up use more CPU
 * time than the load does.
 */
const SCALE_MIN = 0.02;
const [COST_CRITERION] = criteriaOf('cost');

/**
 * Sums the busy cores of each role (service), and extrapolates them to the full load.
 * @param scale the fraction of the full load that was sent. Pass undefined for a custom mix, to skip extrapolation.
 */
export function cpuByRole(samples: readonly BusyCores[], scale: number | undefined): readonly RoleCpu[] {
  const clusters = scale !== undefined && scale >= SCALE_MIN ? productionClusters() : {};
  return [...Map.groupBy(samples, ({ role }) => role)].map(([role, roleSamples]) => {
    const cores = roleSamples.reduce((sum, sample) => sum + sample.cores, 0);
    const size = clusters[role];
    if (size === undefined || scale === undefined) return { role, cores, needed: null };
    const { instanceType, machinesMin: configuredMin, machinesMax: configuredMax } = size;
    const vcpus = usableVcpus(role, instanceTypeFacts(instanceType).vcpus);
    const instances = Math.max(1, Math.ceil(cores / scale / TARGET_UTILIZATION / vcpus));
    return { role, cores, needed: { cores: cores / scale, instanceType, instances, configuredMin, configuredMax } };
  });
}

function productionClusters(): Partial<Record<string, ClusterSize>> {
  try {
    return twoRegionsOf(loadEnvironment(COST_CRITERION?.environment ?? '')).clusters;
  } catch {
    // Ignore the error here: `priceProduction` reports why the environment cannot be loaded.
    return {};
  }
}

/**
 * Synthesizes the working tree's templates and estimates their cost. On failure, it returns the reason as a string
 * instead of throwing, so that the load test can continue. Sync storage is excluded, because it has its own allowance.
 * @param mysqlClass prices production on Aurora instances of this class, if it does not use MySQL already.
 */
export async function priceProduction(mysqlClass?: string): Promise<Evidence['cost']> {
  if (COST_CRITERION === undefined) return 'regions/criteria.ts has no cost criterion';
  const { environment, averageRequestsPerSecond: requestsPerSecond } = COST_CRITERION;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'picl-idp-price-'));
  try {
    const { budgetDollarsAMonth } = loadEnvironment(environment);
    const assembly = join(folder.path, 'assembly');
    const synthArgs = [
      ...process.execArgv,
      join(import.meta.dirname, '../../cli/picl-idp.ts'),
      'synth',
      '--output',
      assembly,
    ];
    const stacks =
      mysqlClass === undefined || servingStore(loadEnvironment(environment)) === 'mysql'
        ? await promisify(execFile)(process.execPath, synthArgs).then(() => readAssembly(assembly))
        : (await import('./variants.ts')).synthesizeOnMysql(environment, mysqlClass);
    const price = priceEnvironment(withoutSync(stacksOf(stacks, environment)), { requestsPerSecond });
    if (price.unknown.length > 0) return `no price is known for ${price.unknown.map(({ type }) => type).join(', ')}`;
    const groups = price.groups.map(({ group, dollarsAMonth }) => ({ group, dollarsAMonth }));
    return { dollarsAMonth: price.dollarsAMonth, budgetDollarsAMonth, requestsPerSecond, groups };
  } catch (error) {
    return `${environment} could not be priced: ${explain(error).split('\n').slice(0, 3).join(' ')}`;
  }
}

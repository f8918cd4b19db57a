/** Generates the docs that are derived from the templates, keyed by file path. */

import { boundaryFiles } from '../../cli/account-setup/boundary.ts';
import { deployPolicyFiles } from '../../cli/account-setup/deploy-policy.ts';
import { type AssembledStack, isReleaseStack, resourcesOf, stacksOf } from '../../cli/topology/assembly.ts';
import { readTopology, type Topology } from '../../cli/topology/model.ts';
import { storeInUse } from '../../cli/topology/stores.ts';
import { topologyDiagram } from './diagram-svg.ts';
import { flowMatrixPage } from './flow-matrix-page.ts';
import { permissionsPage } from './permissions-page.ts';

/**
 * Each diagram shows the first environment that uses its store, and is omitted if there is none.
 * @param stacks all environment and release stacks.
 */
export async function generateDocuments(stacks: readonly AssembledStack[]): Promise<Readonly<Record<string, string>>> {
  const environments = Object.fromEntries(
    environmentNames(stacks).map((name) => [name, readTopology(stacksOf(stacks, name))]),
  );
  const releases = readTopology(stacks.filter(isReleaseStack));
  const [cassandra, mysql] = ['cassandra', 'mysql'].map((store) =>
    Object.values(environments).find((topology) => storeInUse(topology.stacks) === store),
  );
  return {
    ...deployPolicyFiles(stacks),
    ...boundaryFiles(stacks),
    'docs/reference/flow-matrix.md': flowMatrixPage(productionOrAll(environments, stacks)),
    'docs/reference/permissions.md': permissionsPage({ ...environments, [releasesLabel(environments)]: releases }),
    ...(cassandra && { 'docs/aws/topology.svg': await topologyDiagram(cassandra) }),
    ...(mysql && { 'docs/aws/topology-mysql.svg': await topologyDiagram(mysql) }),
  };
}

/** Sorts environments that retain data first, then by descending size. */
function environmentNames(stacks: readonly AssembledStack[]): readonly string[] {
  const names = [...new Set(stacks.flatMap(({ environment }) => environment ?? []))].sort();
  const rank = (name: string) => Number(keepsData(stacks, name));
  const size = (name: string) => resourcesOf(stacksOf(stacks, name)).length;
  return names.sort((left, right) => rank(right) - rank(left) || size(right) - size(left));
}

function keepsData(stacks: readonly AssembledStack[], name: string): boolean {
  return stacksOf(stacks, name).some((stack) => stack.terminationProtection);
}

/** Returns the environments that retain data, or all of them if none does. */
function productionOrAll(
  environments: Readonly<Record<string, Topology>>,
  stacks: readonly AssembledStack[],
): Readonly<Record<string, Topology>> {
  const production = Object.entries(environments).filter(([name]) => keepsData(stacks, name));
  return production.length > 0 ? Object.fromEntries(production) : environments;
}

/** An environment may itself be called `releases`. */
function releasesLabel(environments: Readonly<Record<string, Topology>>): string {
  return 'releases' in environments ? 'release stacks' : 'releases';
}

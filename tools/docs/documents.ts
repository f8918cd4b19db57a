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
    'docs/reference/flow-matrix.md': flowMatrixPage(environments),
    'docs/reference/permissions.md': permissionsPage({ ...environments, [releasesLabel(environments)]: releases }),
    ...(cassandra && { 'docs/aws/topology.svg': await topologyDiagram(cassandra) }),
    ...(mysql && { 'docs/aws/topology-mysql.svg': await topologyDiagram(mysql) }),
  };
}

/** Sorts environments that retain data first, then by descending size. */
function environmentNames(stacks: readonly AssembledStack[]): readonly string[] {
  const names = [...new Set(stacks.flatMap(({ environment }) => environment ?? []))].sort();
  const keepsData = (name: string) => Number(stacksOf(stacks, name).some((stack) => stack.terminationProtection));
  const size = (name: string) => resourcesOf(stacksOf(stacks, name)).length;
  return names.sort((left, right) => keepsData(right) - keepsData(left) || size(right) - size(left));
}

/** An environment may itself be called `releases`. */
function releasesLabel(environments: Readonly<Record<string, Topology>>): string {
  return 'releases' in environments ? 'release stacks' : 'releases';
}

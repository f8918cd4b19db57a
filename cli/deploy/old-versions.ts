/** Refuses to change an environment that runs, or would return to, a version before `OLDEST_VERSION`. */

import { explain } from '../../app/platform/text/explain.ts';
import { OLDEST_VERSION, OLDEST_VERSION_COMMIT } from '../../regions/oldest-version.ts';
import { listCassandraNodes } from '../guard/cassandra-nodes.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import type { AccountState } from './account-state.ts';
import { archiveOfDeployed } from './archive.ts';
import { type Context, DeployRefused } from './context.ts';
import { isLowerVersion, type SourceVersion } from './source-version.ts';

const OLDEST = `${OLDEST_VERSION} (commit ${OLDEST_VERSION_COMMIT})`;

/** The earliest deploy records have a commit, but no version. */
function isTooOld({ version, commit }: SourceVersion): boolean {
  return version === undefined ? commit !== undefined : isLowerVersion(version, OLDEST_VERSION);
}

const nameOf = ({ version }: SourceVersion) =>
  version === undefined ? `a version before ${OLDEST_VERSION}` : `version ${version}`;

/**
 * Also covers the automatic rollback, which restores one of these releases.
 * @returns a warning if the deploy record does not say what is running.
 * @throws DeployRefused
 */
export function checkRunningVersion({ deployed, record }: AccountState): readonly string[] {
  if (!deployed.some(isServingStack)) return [];
  const { current, previous, rollout } = record.value;
  const matching = archiveOfDeployed(deployed, { knownReleases: [current, previous], schemasInUse: [] });
  // During an unfinished deploy, the stacks may be a mix of two releases.
  const running = [matching, rollout?.from, rollout?.sources].filter((release) => release !== undefined);
  const tooOld = running.find(isTooOld);
  if (tooOld !== undefined)
    throw new DeployRefused(
      `the environment runs ${nameOf(tooOld)}. First upgrade it to ${OLDEST}, with the steps in that version's CHANGELOG.md`,
    );
  if (running.some(({ version }) => version !== undefined)) return [];
  return [`No deploy record says which version is running. If it is older than ${OLDEST}, deploy that version first.`];
}

/** @throws DeployRefused */
export function checkRollbackVersion(target: SourceVersion): void {
  if (isTooOld(target))
    throw new DeployRefused(`the previous release is ${nameOf(target)}. To return to it, roll back with ${OLDEST}`);
}

/**
 * Asks the Cassandra nodes themselves, because a deploy never replaces them.
 * @returns a warning for each node that does not respond, which must not block a fix.
 * @throws DeployRefused
 */
export async function checkNodeVersions(
  { environment, services }: Context,
  { deployed }: AccountState,
): Promise<readonly string[]> {
  const oldNodes: string[] = [];
  const warnings: string[] = [];
  const checks = listCassandraNodes(deployed).map(async ({ name, volume }) => {
    try {
      const version = await services.readNodeVersion(environment, { name, dataCentre: volume.stack.region });
      if (version === undefined || isLowerVersion(version, OLDEST_VERSION)) oldNodes.push(name);
    } catch (error) {
      warnings.push(`The version of the Cassandra node ${name} is unknown: ${explain(error)}.`);
    }
  });
  await Promise.all(checks);
  if (oldNodes.length === 0) return warnings.sort();
  throw new DeployRefused(
    `these Cassandra nodes run a version before ${OLDEST_VERSION}: ${oldNodes.sort().join(', ')}. With ${OLDEST}, deploy its Cassandra image to them, and run npx picl-idp ring roll ${environment.name}. See docs/operations/ring-operation.md`,
  );
}

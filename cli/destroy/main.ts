/** Lists what will be deleted and retained, then deletes all of an environment's stacks. */

import { createInterface } from 'node:readline/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT_FAILURE, EXIT_OK } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { requireAccount, WrongAccount } from '../aws/account.ts';
import { deleteStacks } from '../aws/delete-stacks.ts';
import { DeployRefused } from '../deploy/context.ts';
import { findStacks, requireNamedRegions, requireTags, searchOtherRegions } from '../deploy/environment-stacks.ts';
import { acquireLock, type Lock } from '../deploy/lock.ts';
import { type AssembledStack, accountAndRegionOf, readAssembly, resourcesOf, stacksOf } from '../topology/assembly.ts';
import { synthesizeWorkingTree } from '../topology/synthesize-now.ts';
import { requireWriterInPrimary } from './aurora.ts';
import { removeLogGroups } from './log-groups.ts';
import { findDeletionBlocker, lostResources, retainedResources, stacksToDelete } from './plan.ts';

export interface DestroyOptions {
  readonly assembly?: string;
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly unlock: boolean;
}

/** @returns the exit code. */
export function runDestroy(environment: string, options: DestroyOptions): Promise<number> {
  return destroy(environment, options).catch((error: unknown) => {
    console.error(
      `destroy: ${error instanceof DeployRefused ? `cannot delete ${environment}: ` : ''}${explain(error)}`,
    );
    return EXIT_FAILURE;
  });
}

async function destroy(environment: string, { assembly, yes, dryRun, unlock }: DestroyOptions): Promise<number> {
  const sources = stacksOf(assembly === undefined ? synthesizeWorkingTree() : readAssembly(assembly), environment);
  if (dryRun) return previewDeletion(environment, sources);
  requireUnprotected(sources);
  await requireAccount(accountAndRegionOf(sources));
  // The lock is in the primary region.
  const { region } = sources.find(({ layer }) => layer === 'secrets') ?? accountAndRegionOf(sources);
  await using cleanup = new AsyncDisposableStack();
  const lock = cleanup.adopt(await lockUntilSignal(environment, region, unlock), (held) => held.release());
  const deployed = await readDeployed(environment, sources);
  requireUnprotected(deployed);
  printPlan(environment, sources, deployed);
  if (!yes && (await promptLine(`Type ${environment} to delete it: `)) !== environment)
    throw new Error(`nothing was deleted, since "${environment}" was not typed`);
  await requireWriterInPrimary(environment, deployed);
  const stacks = stacksToDelete(sources, deployed);
  const sleepWhileLocked = (ms: number) => sleep(ms).then(lock.assertHeld);
  const failed = await deleteStacks({
    stacks,
    log: console.log,
    sleep: sleepWhileLocked,
    now: Date.now,
    assertLockHeld: lock.assertHeld,
  });
  const remaining = failed.length > 0 ? failed : (await readDeployed(environment, sources)).map(({ name }) => name);
  if (remaining.length > 0)
    throw new Error(`${remaining.length} of ${stacks.length} stacks were not deleted: ${remaining.join(', ')}`);
  await lock.assertHeld();
  await removeLogGroups(stacks, console.log);
  console.log(`${environment} is deleted`);
  return EXIT_OK;
}

async function previewDeletion(environment: string, sources: readonly AssembledStack[]): Promise<number> {
  try {
    await requireAccount(accountAndRegionOf(sources));
  } catch (error) {
    if (!(error instanceof WrongAccount)) throw error;
    console.error(`warning: this lists the sources instead of the account: ${explain(error)}`);
    printPlan(environment, sources, sources);
    return EXIT_OK;
  }
  printPlan(environment, sources, await readDeployed(environment, sources));
  return EXIT_OK;
}

/** @throws DeployRefused if a stack lacks its tag, or is in a region that the sources do not name. */
async function readDeployed(
  environment: string,
  sources: readonly AssembledStack[],
): Promise<readonly AssembledStack[]> {
  const regions = sources.map(({ region }) => region);
  const found = await findStacks(environment, regions, sources);
  requireTags(found, sources);
  requireNamedRegions(found.stacks, sources);
  for (const warning of await searchOtherRegions(environment, regions, found)) console.error(`warning: ${warning}`);
  return found.stacks;
}

function requireUnprotected(stacks: readonly AssembledStack[]): void {
  const blocker = findDeletionBlocker(stacks);
  if (blocker !== undefined) throw new DeployRefused(blocker);
}

/** Takes the lock. A signal releases it and exits, even if it arrives while the lock is being written. */
function lockUntilSignal(environment: string, region: string, takeOver: boolean): Promise<Lock> {
  const interruption = new AbortController();
  const lockRequest = acquireLock(environment, { region, takeOver, signal: interruption.signal });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.once(signal, () => {
      console.error(`destroy: stopped by ${signal}. Deletions go on in AWS, so run this again to finish`);
      interruption.abort(new Error('no further stack is deleted'));
      void lockRequest.then((lock) => lock.release()).finally(() => process.exit(EXIT_FAILURE));
    });
  return lockRequest;
}

function printPlan(environment: string, sources: readonly AssembledStack[], stacks: readonly AssembledStack[]): void {
  const { account } = accountAndRegionOf(sources);
  console.log(`${environment} in account ${account}: ${stacks.length} stacks, ${resourcesOf(stacks).length} resources`);
  console.log(['Permanently deleted:', ...lostResources(stacks).map((line) => `  ${line}`)].join('\n'));
  console.log(['Retained:', ...retainedResources(stacks).map((line) => `  ${line}`), ''].join('\n'));
}

/** Prompts for a line on stdin. Returns undefined at end of input. */
async function promptLine(question: string): Promise<string | undefined> {
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const inputClosed = new Promise<undefined>((resolve) => terminal.once('close', () => resolve(undefined)));
  try {
    return await Promise.race([terminal.question(question), inputClosed]);
  } finally {
    terminal.close();
  }
}

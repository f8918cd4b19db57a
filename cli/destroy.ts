/** `npm run destroy -- ENV`: lists what will be deleted and retained, then deletes all of an environment's stacks. */

import { createInterface } from 'node:readline/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { EXIT_FAILURE, EXIT_OK } from '../app/cli/options.ts';
import { requireAccount } from './account.ts';
import { type AssembledStack, accountAndRegionOf, readAssembly, resourcesOf, stacksOf } from './assembly.ts';
import { requireWriterInPrimary } from './destroy/aurora.ts';
import { deleteStacks } from './destroy/delete-stacks.ts';
import { removeLogGroups } from './destroy/log-groups.ts';
import { findDeletionBlocker, lostResources, retainedResources } from './destroy/plan.ts';
import { assemblyOption } from './options.ts';

interface Options {
  readonly assembly: string;
  readonly yes: boolean;
  readonly dryRun: boolean;
}

await new Command('picl-idp destroy')
  .description(
    'Lists what will be deleted and retained, then deletes all stacks of an environment in reverse dependency order.',
  )
  .argument('<environment>', 'for example loadtest')
  .option('--yes', 'skip the confirmation prompt', false)
  .option('--dry-run', 'only list what would be deleted and retained', false)
  .addOption(assemblyOption())
  .addHelpText(
    'after',
    '\nSafe to run again after an interruption or a partial failure. Exits with code 0 once all stacks are deleted.',
  )
  .action(async (environment: string, options: Options) => {
    process.exitCode = await destroy(environment, options).catch((error: unknown) => {
      console.error(`destroy: ${formatErrorChain(error)}`);
      return EXIT_FAILURE;
    });
  })
  .parseAsync();

async function destroy(environment: string, { assembly, yes, dryRun }: Options): Promise<number> {
  const stacks = stacksOf(readAssembly(assembly), environment);
  const protectionReason = findDeletionBlocker(stacks);
  if (protectionReason !== undefined && !dryRun) {
    console.error(`destroy: cannot delete ${environment}: ${protectionReason}`);
    return EXIT_FAILURE;
  }
  printPlan(environment, stacks);
  if (dryRun) return EXIT_OK;
  if (!yes && (await promptLine(`Type ${environment} to delete it: `)) !== environment) {
    console.error(`destroy: nothing was deleted, since "${environment}" was not typed`);
    return EXIT_FAILURE;
  }
  await requireAccount(accountAndRegionOf(stacks));
  await requireWriterInPrimary(environment, stacks);
  const remaining = await deleteStacks({ stacks, log: console.log, sleep, now: Date.now });
  if (remaining.length === 0) {
    await removeLogGroups(stacks, console.log);
    console.log(`${environment} is deleted`);
    return EXIT_OK;
  }
  console.error(`destroy: ${remaining.length} of ${stacks.length} stacks were not deleted: ${remaining.join(', ')}`);
  return EXIT_FAILURE;
}

function printPlan(environment: string, stacks: readonly AssembledStack[]): void {
  const { account } = accountAndRegionOf(stacks);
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

/** Joins the messages of an error and its causes. */
function formatErrorChain(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${formatErrorChain(error.cause)}`;
}

/** Synthesizes the working tree's stacks without validation, for the tools that compare or document them. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AppResult, LAUNCHER, runApp } from '../project/app.ts';
import { SynthesisFailed } from '../project/report-errors.ts';
import { findDependentProject } from '../project/root.ts';
import { type AssembledStack, readAssembly } from './assembly.ts';

/** @throws SynthesisFailed */
export function synthesizeWorkingTree(): readonly AssembledStack[] {
  const { stacks, messages } = synthesizeProject('.');
  if (stacks !== undefined) return stacks;
  process.stderr.write(messages);
  throw new SynthesisFailed('the templates could not be synthesized');
}

/**
 * @param entry a clone's program that skips the release build.
 * @returns no stacks if synthesis fails.
 */
export function synthesizeProject(
  root: string,
  entry = 'cli/topology/synthesize-command.ts',
): { readonly stacks: readonly AssembledStack[] | undefined; readonly messages: string } {
  const folder = mkdtempSync(join(tmpdir(), 'picl-idp-synth-'));
  try {
    const { succeeded, messages } =
      findDependentProject(root) === undefined
        ? launch(root, entry, folder)
        : runApp(root, folder, { CDK_VALIDATION: 'false' });
    return { stacks: succeeded ? readAssembly(folder) : undefined, messages };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function launch(root: string, entry: string, output: string): AppResult {
  const { status, stderr } = spawnSync(process.execPath, [LAUNCHER, entry, output], { cwd: root, encoding: 'utf8' });
  return { succeeded: status === 0, messages: stderr };
}

/** Defines `picl-idp guard`, and `picl-idp snapshots`, which writes the snapshots that the guard compares with. */

import { Command } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { requireProject } from '../project/options.ts';
import { ACCEPTED_FILE, SETTINGS_SNAPSHOT, SNAPSHOTS } from '../project/paths.ts';
import type { GuardOptions } from './main.ts';

export function guardCommand(): Command {
  return new Command('guard')
    .description(
      "Compares the working tree's templates with the snapshots of a base commit. Exit codes: 0 safe to deploy, 1 data would be lost or the change is rejected, 2 the comparison could not run. `npx picl-idp review` gives the full report.",
    )
    .option(
      '--base <commit>',
      'the commit to compare with (default: the merge base with main, and unpushed commits of main)',
    )
    .option(
      '--accept <resources...>',
      `findings to accept because the loss is intended or you deploy in the required order: STACK/LOGICAL-ID or STACK. For CI, use ${ACCEPTED_FILE}`,
      [],
    )
    .addOption(jsonOption())
    .showHelpAfterError('(run npx picl-idp guard --help for usage)')
    .action(async (options: GuardOptions) => {
      await requireProject('guard');
      const { runGuard } = await import('./main.ts');
      process.exitCode = runGuard(options);
    });
}

export function snapshotsCommand(): Command {
  return new Command('snapshots')
    .description(
      `Writes the templates and stack settings of all environments to ${SNAPSHOTS}, and all settings with their defaults to ${SETTINGS_SNAPSHOT}.`,
    )
    .option('--check', 'write nothing, and exit with code 1 if a snapshot is out of date', false)
    .action(async (options: { readonly check: boolean }) => {
      await requireProject('snapshots');
      const { runSnapshots } = await import('./update-snapshots.ts');
      await runSnapshots(options);
    });
}

/** Defines `picl-idp review`. */

import { Command } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { requireProject } from '../project/options.ts';

export function reviewCommand(): Command {
  return new Command('review')
    .description(
      'Describes the effect of the changes since a base commit, as Markdown: changes that AWS rejects, data loss, replaced instances, settings, permissions, cost and deploy steps. Does not call AWS. Exits with code 0 regardless of the findings, or 2 if the comparison could not run.',
    )
    .argument('[base]', 'the commit to compare with (default: the merge base with main)')
    .addOption(jsonOption())
    .showHelpAfterError('(run npx picl-idp review --help for usage)')
    .action(async (base: string | undefined, { json }: { readonly json: boolean }) => {
      await requireProject('review');
      const { runReview } = await import('./main.ts');
      process.exitCode = runReview(base, json);
    });
}

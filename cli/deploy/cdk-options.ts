/** The options of `cdk deploy`, for running it and for printing it in a plan, and a warning about the CDK's tags. */

import { quoteForShell } from '../../app/platform/text/format.ts';
import { cdkSettingsFiles, readOptionalJson } from '../project/root.ts';

export const CDK_OPTIONS = ['--require-approval', 'never', '--concurrency', '4'];
/**
 * Makes the CDK CLI ignore the `tags` in its settings files. Those would replace the stacks' own tags, by which
 * `picl-idp` finds the stacks.
 */
export const NO_TAGS = ['--tags', ''];

/**
 * Returns the options for a `cdk deploy` command that the operator can paste, quoted for the shell. The command that
 * `picl-idp` runs itself always has `NO_TAGS`; the printed one has it only if it makes a difference.
 */
export function printedCdkOptions({ assembly, force }: { assembly: string | undefined; force: boolean }): string[] {
  const words = [...CDK_OPTIONS];
  if (assembly !== undefined) words.push('--app', assembly);
  if (force) words.push('--force');
  if (findSettingsFilesWithTags().length > 0) words.push(...NO_TAGS);
  return words.map(quoteForShell);
}

/** Returns one warning for each CDK settings file whose tags the deploy ignores. */
export function ignoredTagWarnings(): readonly string[] {
  return findSettingsFilesWithTags().map(
    (file) =>
      `The tags in ${file} are not applied to these stacks. Move them to the environment's field "tags", because \`cdk deploy\` would replace the stacks' own tags with them.`,
  );
}

function findSettingsFilesWithTags(): readonly string[] {
  return cdkSettingsFiles().filter((file) => readOptionalJson(file).tags?.length > 0);
}

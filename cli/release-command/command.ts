/** Defines `picl-idp release`, and its subcommands, which bake, record, patch and prune AMIs. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { integerUpTo, jsonOption } from '../../app/cli/options.ts';
import type { PatchOptions } from '../images/patch.ts';
import type { AmisByRegion } from '../images/record.ts';
import { exitOnError, requireProject } from '../project/options.ts';
import type { PruneOptions } from '../prune/prune.ts';
import type { ReleaseOptions } from './print-release.ts';

const PRUNE_AFTER_DAYS = 7;
const PRUNE_AFTER_DAYS_MAX = 3650;

export function releaseCommand(): Command {
  const release = new Command('release')
    .description('Prints the folder of the release. A clone first builds it into dist/, unless it is up to date.')
    .option('--archive', 'also pack it into dist/ as a .tar.gz that needs only Node 26, and print that file', false)
    .addOption(jsonOption())
    .showHelpAfterError('(run npx picl-idp release --help for usage)')
    // The hook runs for the subcommands too.
    .hook('preAction', () => requireProject('release'))
    .action(async (options: ReleaseOptions) => (await import('./print-release.ts')).printRelease(options));
  addImageCommands(release);
  addPatchCommand(release);
  addPruneCommand(release);
  return release;
}

function addImageCommands(release: Command): void {
  release
    .command('pipelines')
    .description(
      'Deploys the release-* stacks, whose pipelines bake the AMIs. Works even if the recorded AMIs are outdated.',
    )
    .option('--region <region...>', 'deploy in these regions only')
    .action(async ({ region }: { region?: readonly string[] }) => {
      const { requireSupportedRoles } = await import('../account-setup/unsupported-roles.ts');
      const { deployPipelines } = await import('../images/actions.ts');
      await runInRoot(release, (root) => deployPipelines(root, region, requireSupportedRoles));
    });
  release
    .command('bake')
    .description('Bakes the AMIs in every release region, and records them once they exist in all regions.')
    .option('--region <region...>', 'bake in these regions only')
    .addOption(new Option('--environment <name>', 'bake only the AMIs that this environment needs').conflicts('region'))
    .action(async ({ region, environment }: { region?: readonly string[]; environment?: string }) => {
      const { bakeEnvironment, bakeRegions } = await import('../images/actions.ts');
      await runInRoot(release, (root) =>
        environment === undefined ? bakeRegions(root, region) : bakeEnvironment(root, environment),
      );
    });
  release
    .command('verify')
    .description('Checks the owner, state and tags of each recorded AMI.')
    .action(async () => runInRoot(release, (await import('../images/actions.ts')).verifyRecorded));
  release
    .command('record')
    .description('Records AMIs that were baked elsewhere from the current sources. `bake` records its own AMIs.')
    .option('--service <region=ami...>', 'the service AMI for each region', parseAmiOption, {})
    .option('--ring <region=ami...>', 'the Cassandra AMI for each region', parseAmiOption, {})
    .action(async (amisByKind: { service: AmisByRegion; ring: AmisByRegion }) => {
      const { recordAmis } = await import('../images/actions.ts');
      await runInRoot(release, (root) => recordAmis(root, amisByKind));
    });
}

function addPatchCommand(release: Command): void {
  release
    .command('patch')
    .description("Makes the next deploy bake new AMIs with Ubuntu's current packages. Changes nothing on AWS.")
    .option('--ubuntu-date <date>', "from now on, start from Canonical's image of this date")
    .addOption(jsonOption())
    .action(async (_options: object, command: Command) => {
      const { requestPatch } = await import('../images/patch.ts');
      // The parent command has --json too, and receives it.
      await runInRoot(release, (root) => requestPatch(root, command.optsWithGlobals<PatchOptions>()));
    });
}

function addPruneCommand(release: Command): void {
  release
    .command('prune')
    .description('Deletes the AMIs that are not shared, and that no instance, launch template or record names.')
    .argument('<environment>', 'for example prod')
    .option('--dry-run', 'only list what would be deleted and kept')
    .option('--yes', 'do not ask for confirmation')
    .option(
      '--older-than <days>',
      'keep newer AMIs, whose record may not be merged yet',
      integerUpTo(PRUNE_AFTER_DAYS_MAX, 0),
      PRUNE_AFTER_DAYS,
    )
    .addOption(jsonOption())
    .action(async (name: string, _options: object, command: Command) => {
      const { pruneImages } = await import('../prune/prune.ts');
      await runInRoot(release, (root) => pruneImages(root, name, command.optsWithGlobals<PruneOptions>()));
    });
}

/** Passes the project root to a subcommand's action. If the action fails, prints the error and exits. */
async function runInRoot(release: Command, action: (root: string) => Promise<void>): Promise<void> {
  const { PACKAGE_ROOT } = await import('../../lib/model/package-root.ts');
  const { findDependentProject } = await import('../project/root.ts');
  await exitOnError(release, action(findDependentProject() ?? PACKAGE_ROOT));
}

function parseAmiOption(text: string, previous: AmisByRegion): AmisByRegion {
  const [, region, ami] = /^([a-z0-9-]+)=(ami-[0-9a-f]{8,17})$/.exec(text) ?? [];
  if (region === undefined || ami === undefined)
    throw new InvalidArgumentError('It must be REGION=AMI, for example us-east-1=ami-0123456789abcdef0.');
  if (previous[region] !== undefined) throw new InvalidArgumentError(`${region} is given twice.`);
  return { ...previous, [region]: ami };
}

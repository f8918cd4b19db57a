/** Defines `picl-idp deploy`. */

import { Command, Option } from 'commander';
import { integerUpTo, jsonOption } from '../../app/cli/options.ts';
import { requireProject, WATCH_MINUTES } from '../project/options.ts';
import type { DeployOptions, Services } from './context.ts';

const WATCH_SECONDS_MIN = 0;
const WATCH_SECONDS_MAX = 86_400;
/** The largest service in `regions/prod.ts` has up to 21 instances, whose replacement should take under 30 min. */
const UPDATE_TIMEOUT_MINUTES = 90;
const UPDATE_TIMEOUT_MINUTES_MAX = 1440;
const CONCURRENT_STARTS_MAX = 12;
/** The options that make sense only for deploying a new release. */
const FORWARD_OPTIONS = ['accept', 'retry', 'allowOlder', 'allowIrreversible', 'deferRestarts'];
const JSON_HELP = `With --json, each line is an event: plan, step, log, and finally result. Its
outcome is deployed, unchanged, planned, rolled-back, canceled, refused or
failed. If it has a cause, the exit code is 1.`;

/** @param overrides lets tests replace the calls that need running instances, which the AWS emulator does not boot. */
export function deployCommand(overrides: Partial<Services> = {}): Command {
  const rollback = new Option('--rollback', 'return to the previous release');
  const cancel = new Option('--cancel', 'cancel the updates that are replacing instances, also those of cdk deploy');
  return new Command('deploy')
    .description('Deploys these sources to an environment, region by region, and rolls back a release that fails.')
    .argument('<environment>', 'for example prod')
    .addOption(new Option('--plan', 'print the plan and its commands, and change nothing').conflicts('unlock'))
    .option('--yes', 'do not ask for confirmation')
    .addOption(rollback.conflicts(FORWARD_OPTIONS))
    .addOption(cancel.conflicts([...FORWARD_OPTIONS, 'rollback', 'unlock']))
    .option('--unlock', 'take over the lock of a deploy that was killed')
    .option('--retry', 'deploy a release again although it was rolled back')
    .option('--allow-older', 'deploy sources that are older than the deployed release')
    .option('--allow-irreversible', 'deploy a release that cannot be rolled back')
    .option('--defer-restarts', 'deploy although Cassandra nodes need a restart, which you run afterwards')
    .option('--accept <names...>', 'findings of the guard to accept: STACK/LOGICAL-ID or STACK')
    .option('--skip-check <names...>', 'checks to skip, by the names in their errors, or existing-user')
    .option(
      '--watch <seconds>',
      "how long to watch each region's alarms",
      integerUpTo(WATCH_SECONDS_MAX, WATCH_SECONDS_MIN),
      WATCH_MINUTES * 60,
    )
    .option(
      '--update-timeout <minutes>',
      'cancel an update whose instances are not replaced by then, even if it makes progress',
      integerUpTo(UPDATE_TIMEOUT_MINUTES_MAX),
      UPDATE_TIMEOUT_MINUTES,
    )
    .option('--smoke-test-regions <regions...>', 'check only these regions, or "none" (default: all that serve)')
    .option('--at-once <nodes>', 'new Cassandra nodes to start concurrently', integerUpTo(CONCURRENT_STARTS_MAX))
    .option('--assembly <folder>', 'deploy this output of `npx picl-idp synth`, and bake no recorded images')
    .addOption(jsonOption())
    .addHelpText('after', `\n${JSON_HELP}\n\nIf it is interrupted or fails, run it again. See docs/aws/deploy.md.`)
    .action(async (environment: string, options: DeployOptions) => {
      await requireProject('deploy');
      const { runDeployCommand } = await import('./main.ts');
      process.exitCode = await runDeployCommand(environment, options, overrides);
    });
}

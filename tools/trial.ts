/**
 * Entry point of `npm run trial -- ENV`, which deploys an environment's templates to an AWS emulator and compares the
 * result with the templates.
 */

import { Command } from 'commander';
import { jsonOption } from '../app/cli/options.ts';
import { EXIT_FAILURE, EXIT_OK } from '../app/platform/terminal/output.ts';
import { explain } from '../app/platform/text/explain.ts';
import { assemblyOption, type TemplatesOptions } from '../cli/project/options.ts';
import { accountAndRegionOf, isReleaseStack, readAssembly, stacksOf } from '../cli/topology/assembly.ts';
import { loadEnvironment } from '../regions/environments.ts';
import { startMoto } from './moto/moto.ts';
import { reportJson, reportLines, trialPassed } from './trial/report.ts';
import { runTrialDeployment } from './trial/try-deploy.ts';

/** The pseudo-environment name that selects the stacks that build AMIs. Those stacks belong to no real environment. */
const RELEASE_ENVIRONMENT = 'release';

await new Command('npm run trial --')
  .description(
    "Creates each resource of an environment's templates in a local AWS emulator, through the service APIs and in deployment order. " +
      'Reports, per stack, which resources were created, were rejected, or differ from the template.',
  )
  .argument('<environment>', `for example loadtest; ${RELEASE_ENVIRONMENT} for the stacks that bake images`)
  .addOption(assemblyOption())
  .addOption(jsonOption())
  .addHelpText('after', '\nNeeds no AWS account or credentials. Exits with 0 if all resources match their templates.')
  .action(async (environment: string, options: TemplatesOptions) => {
    process.exitCode = await trialDeploy(environment, options).catch((error: unknown) => {
      console.error(`trial: ${explain(error)}`);
      return EXIT_FAILURE;
    });
  })
  .parseAsync();

async function trialDeploy(environment: string, { assembly, json }: TemplatesOptions): Promise<number> {
  const allStacks = readAssembly(assembly);
  const stacks =
    environment === RELEASE_ENVIRONMENT ? allStacks.filter(isReleaseStack) : stacksOf(allStacks, environment);
  const zones = environment === RELEASE_ENVIRONMENT ? [] : [loadEnvironment(environment).publicZone];
  const moto = await startMoto({ accountId: accountAndRegionOf(stacks).account, managedPolicies: true });
  try {
    const trial = await runTrialDeployment(moto, stacks, zones, ({ name }) => showProgress(`created ${name}`));
    showProgress('');
    console.log(json ? JSON.stringify(reportJson(trial), null, 1) : reportLines(trial).join('\n'));
    return trialPassed(trial) ? EXIT_OK : EXIT_FAILURE;
  } finally {
    await moto.stop();
  }
}

/** Shows progress on a terminal, because a trial takes about half a minute. */
function showProgress(line: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${line}`);
}

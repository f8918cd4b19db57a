/** Defines `picl-idp operator-policy` and `picl-idp deploy-policy`, which generate IAM policies. */

import { Command } from 'commander';
import { requireProject } from '../project/options.ts';
import type { DeployPolicyOptions } from './write-policies.ts';

export function operatorPolicyCommand(): Command {
  return new Command('operator-policy')
    .description("Prints the IAM policy for an environment's operators as JSON. Does not call AWS.")
    .argument('<environment>', 'for example prod')
    .option('--no-deploy', 'leave out the permissions to deploy, for operators whose releases come from CI')
    .addHelpText('after', '\nSee docs/aws/access-control.md.')
    .action(async (name: string, { deploy }: { readonly deploy: boolean }) => {
      // Imported lazily to keep `--help` fast.
      const { loadEnvironment } = await import('../project/environments.ts');
      const { bootstrapQualifier } = await import('./bootstrap.ts');
      const { operatorPolicy } = await import('./operator-policy.ts');
      const document = operatorPolicy(loadEnvironment(name), { deploys: deploy, qualifier: bootstrapQualifier() });
      console.log(JSON.stringify(document, undefined, 2));
    });
}

export function deployPolicyCommand(): Command {
  return new Command('deploy-policy')
    .description('Writes the deploy policy and the permissions boundary that the templates need.')
    .option('--upload <environment>', "create or extend them in this environment's account instead, as deploy does")
    .option('--json', 'print the result as JSON', false)
    .action(async (options: DeployPolicyOptions, command: Command) => {
      await requireProject('deploy-policy');
      const { runDeployPolicy } = await import('./write-policies.ts');
      await runDeployPolicy(options, command);
    });
}

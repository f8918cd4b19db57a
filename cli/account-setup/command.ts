/** Defines `picl-idp operator-policy`, which prints the IAM policy for an environment's operators. */

import { Command } from 'commander';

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

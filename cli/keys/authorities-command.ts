/** Defines `picl-idp keys authorities`, which rotates the certificate authorities (CAs). */

import { Command } from 'commander';
import { type Endpoint, jsonOption } from '../../app/cli/options.ts';
import { contactOption, ringOption } from '../project/options.ts';
import type { CaRotationStep } from './replace-authorities.ts';

const STEP_DESCRIPTIONS: Readonly<Record<CaRotationStep, string>> = {
  prepare: 'Creates the next CAs and trusts them alongside the current ones.',
  promote: 'Makes the next CAs current and reissues all certificates.',
  retire: 'Removes trust in the previous CAs.',
};

interface AuthoritiesOptions {
  readonly json: boolean;
  /** The path of a file that describes a Cassandra cluster, used instead of an environment. */
  readonly ring?: string;
  readonly contact?: Endpoint;
}

export function authoritiesCommand(): Command {
  const command = new Command('authorities').description(
    'Rotates the certificate authorities (CAs) for Cassandra and log shipping: prepare, promote, retire.',
  );
  command
    .command('show')
    .description('Lists each CA with its expiry date and next rotation step.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(jsonOption())
    .action(async (environment: string | undefined, { json, ring }: AuthoritiesOptions) => {
      const [{ openKeysTarget }, { showAuthorities }] = await Promise.all([
        import('./target.ts'),
        import('./replace-authorities.ts'),
      ]);
      await showAuthorities(await openKeysTarget({ environment, ring }), { json, output: console });
    });
  for (const [name, description] of Object.entries(STEP_DESCRIPTIONS)) {
    command
      .command(name)
      .description(description)
      .argument('[environment]', 'for example prod')
      .addOption(ringOption())
      .addOption(contactOption())
      .addOption(jsonOption())
      .addHelpText(
        'after',
        '\nFails with the reason if the step would lock out an instance. Safe to run again after an interruption.',
      )
      .action(async (environment: string | undefined, { json, ring, contact }: AuthoritiesOptions) => {
        const [{ openKeysTarget }, { openTarget }, { runCaRotationStep }] = await Promise.all([
          import('./target.ts'),
          import('../cassandra/cluster/open-target.ts'),
          import('./replace-authorities.ts'),
        ]);
        const keysTarget = await openKeysTarget({ environment, ring });
        // An environment with only MySQL has just the CA for log shipping.
        const hasCassandra = keysTarget.secrets.some(({ kind }) => kind === 'ring-authority');
        const clusterTarget = hasCassandra ? await openTarget({ environment, ring, contact }) : undefined;
        const step = name as CaRotationStep;
        process.exitCode = await runCaRotationStep(
          step,
          { keys: keysTarget, ring: clusterTarget },
          { json, output: console },
        );
      });
  }
  return command;
}

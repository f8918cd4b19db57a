/** `picl-idp assertions`: prints BrowserID assertions for load-test users. */

import { Command, Option } from 'commander';
import { FLAWS, type Flaw } from '../loadtest/flaws.ts';
import { HOUR_MS } from '../platform/durations.ts';
import { integerUpTo, parseOrigin } from './options.ts';

const COUNT_MAX = 1_000_000;
const HOURS_MAX = 8760;

interface AssertionOptions {
  readonly audience: string;
  readonly key?: string;
  readonly count: number;
  readonly known: boolean;
  readonly flaw?: Flaw;
  readonly hours: number;
}

export function assertionsCommand(): Command {
  return new Command('assertions')
    .description('Prints BrowserID assertions for load-test users, one per line, to send to token servers.')
    .requiredOption('--audience <url>', 'token server URL, for example http://127.0.0.1:9002', parseOrigin)
    .option(
      '--key <secret>',
      'signing key, as file:PATH or secretsmanager:NAME (default: the test key that a box trusts)',
    )
    .option('--count <number>', 'number of assertions', integerUpTo(COUNT_MAX), 1)
    .option('--known', 'use the fixed users user0, user1 and so on instead of new ones', false)
    .addOption(new Option('--flaw <kind>', 'generate invalid assertions with this defect').choices(FLAWS))
    .option('--hours <number>', 'validity period', integerUpTo(HOURS_MAX), 24)
    .addHelpText(
      'after',
      `\nTo try it here:\n  npm start -- --loadtest\n  curl -H "Authorization: BrowserID $(npx picl-idp assertions --audience http://127.0.0.1:9002)" http://127.0.0.1:9002/1.0/sync/1.5`,
    )
    .action(printAssertions);
}

async function printAssertions({ audience, key, count, known, flaw, hours }: AssertionOptions): Promise<void> {
  // Imported lazily to keep `--help` fast.
  const [
    { createAssertionKey, LOADTEST_HOST, privateKeySchema, wellKnownKey },
    { createAssertionFactory },
    { readJsonSecret },
  ] = await Promise.all([
    import('../domain/browserid/assertion-maker.ts'),
    import('../loadtest/sync-users.ts'),
    import('../platform/settings/secrets.ts'),
  ]);
  const issuerKey =
    key === undefined
      ? wellKnownKey(LOADTEST_HOST)
      : createAssertionKey((await readJsonSecret(key, privateKeySchema)).x);
  const createAssertion = createAssertionFactory(issuerKey, audience);
  const expiresAt = Date.now() + hours * HOUR_MS;
  for (let index = 0; index < count; index += 1)
    console.log(createAssertion({ user: known ? index : undefined, flaw, expiresAt }));
}

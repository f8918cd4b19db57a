/**
 * Fault-injection scenario `restore`: restores the whole Cassandra cluster from a backup after an accidental TRUNCATE.
 * Credentials that were revoked after the backup must never become valid again, even briefly.
 */

import type { AccountsClient } from '../../../app/client/client.ts';
import { SERVICE_ERRORS } from '../../../app/domain/accounts/service-errors.ts';
import { backUp } from '../../rigs/cassandra/nightly-backup.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import {
  expectZero,
  type Finding,
  resultFromFindings,
  type Scenario,
  type ScenarioContext,
  scaled,
} from '../scenario.ts';
import { observeRequest, regionClient, retryRequest } from '../services/client.ts';
import {
  createUnverifiedAccount,
  createVerifiedAccount,
  NEXT_PASSWORD,
  PASSWORD,
  requestForgotCode,
} from '../services/fixtures.ts';
import type { Services } from '../services/services.ts';
import { realClock } from '../workload/testbed.ts';
import { createUnreadAccounts } from './topology-change.ts';

const ACCOUNT_SETS = 10;
/**
 * The delay between the simulated attacker's requests, which keeps them below the per-client limit on cross-region
 * reads.
 */
const ATTACK_INTERVAL_MS = 1000;

type AccountSet = Awaited<ReturnType<typeof createAccountSet>>;

export const restore: Scenario = {
  name: 'restore',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName, scale } = context;
    const { cluster, regions } = environment;
    const extraNodes = [cluster.witness];
    const services = await environment.services();
    const addWitnessSeconds = await runOperatorCommand(context, 'ring add --yes', { extraNodes });
    const checkReplicas = await createUnreadAccounts(context);
    const accountSets: AccountSet[] = [];
    const backup = await backUp(cluster, async () => {
      for (let index = 0; index < scaled(ACCOUNT_SETS, scale, { atLeast: 2 }); index += 1)
        accountSets.push(
          await createAccountSet(services, regionClient(services, regions[index % 2] ?? ''), `${runName}-${index}`),
        );
    });
    // Rotate the Cassandra role passwords, so that the backup has outdated ones.
    await runOperatorCommand(context, 'keys renew --passwords');
    await runOperatorCommand(context, 'cluster init', { extraNodes });
    for (const accountSet of accountSets) await changeAfterBackup(accountSet);
    const highestGeneration = Math.max(
      ...(await Promise.all(accountSets.map(({ changed }) => readGeneration(changed.email, context)))),
    );
    await environment.operatorSession(regions[0]).execute('TRUNCATE picl_claims.accounts');

    const attacker = startAttacker(accountSets);
    const { seconds, initOutcome } = await restoreWithInterruptions(context, backup).finally(attacker.stop);
    const findings: Finding[] = [
      expectZero(
        `requests with revoked credentials that succeeded during the restore, out of ${attacker.tries.length}`,
        attacker.tries.filter(Boolean).length,
      ),
      {
        kind: 'safety',
        what: 'cluster init on the partly restored cluster',
        found: initOutcome,
        holds: initOutcome === 'refused',
      },
      await checkReplicas(cluster.nodes.filter(({ dataCentre }) => dataCentre === regions[0])),
      await checkReplicas(extraNodes),
    ];
    const generationOf = (email: string) => readGeneration(email, context);
    const checks = [];
    for (const accounts of accountSets)
      checks.push(...Object.entries(await checkAccounts(accounts, { services, highestGeneration, generationOf })));
    for (const [label, results] of Map.groupBy(checks, ([label]) => label))
      findings.push(expectZero(label, results.filter(([, passed]) => !passed).length));
    const removeWitnessSeconds = await runOperatorCommand(context, `ring remove --node ${cluster.witness.name} --yes`, {
      extraNodes,
    });
    await cluster.erase(cluster.witness);
    return {
      tried: `all accounts truncated, then seven nodes restored in ${seconds} s with two interruptions; ${accountSets.length} changes of each kind since the backup`,
      ...resultFromFindings(findings),
      details: { seconds, witnessAdded: addWitnessSeconds, witnessRemoved: removeWitnessSeconds },
    };
  },
};

/**
 * Interrupts the restore twice, tries `cluster init` on the partly restored cluster, and then completes the
 * restore.
 */
async function restoreWithInterruptions(context: ScenarioContext, backup: string) {
  const extraNodes = [context.environment.cluster.witness];
  const command = `ring restore --all --backup ${backup} --yes`;
  let seconds = 0;
  for (const interruptAt of ['start the restored nodes: waiting', 'log in as operator: done'])
    seconds += await runOperatorCommand(context, command, { extraNodes, interruptAt });
  const initOutcome = await runOperatorCommand(context, 'cluster init', { extraNodes }).then(
    () => 'opened it',
    ({ message }: Error) => (message.includes('half restored') ? 'refused' : message),
  );
  return { seconds: seconds + (await runOperatorCommand(context, command, { extraNodes })), initOutcome };
}

/** Creates one account for each kind of change that follows the backup. */
export async function createAccountSet(services: Services, client: AccountsClient, key: string) {
  const account = (name: string) => createVerifiedAccount(client, `${name}-${key}@example.org`);
  return {
    client,
    unchanged: await account('steady'),
    signedOut: await account('signed-out'),
    changed: await account('changed'),
    deleted: await account('deleted'),
    verified: await createUnverifiedAccount(services, client, `verified-${key}@example.org`),
  };
}

export async function changeAfterBackup({ client, signedOut, changed, deleted, verified }: AccountSet): Promise<void> {
  await retryRequest(() => client.destroySession(signedOut.sessionToken));
  await retryRequest(() =>
    client.changePassword({ email: changed.email, oldPassword: PASSWORD, newPassword: NEXT_PASSWORD }),
  );
  await retryRequest(() => client.destroyAccount({ email: deleted.email, password: PASSWORD }));
  await retryRequest(() => client.verifyEmail(verified));
}

/** Simulates an attacker who keeps retrying revoked credentials. */
function startAttacker(accountSets: readonly AccountSet[]) {
  /** Whether each attempt succeeded. */
  const tries: boolean[] = [];
  let isRunning = true;
  const attackLoops = accountSets.slice(0, 2).map(async ({ client, signedOut, changed, deleted }) => {
    const attempts: readonly (() => Promise<unknown>)[] = [
      () => client.emailStatus(signedOut.sessionToken),
      ...[changed, deleted].map(
        ({ email }) =>
          () =>
            client.login({ email, password: PASSWORD }),
      ),
    ];
    while (isRunning)
      for (const attempt of attempts) {
        tries.push((await observeRequest(attempt)).outcome === 'served');
        await realClock.sleep(ATTACK_INTERVAL_MS);
      }
  });
  const stop = () => {
    isRunning = false;
    return Promise.all(attackLoops);
  };
  return { tries, stop };
}

/**
 * Checks one set of accounts after the restore. Each key of the result describes a violation, and its value is true if
 * the check passed.
 */
export async function checkAccounts(
  { client, unchanged, signedOut, changed, deleted, verified }: AccountSet,
  {
    services,
    highestGeneration,
    generationOf,
  }: { services: Services; highestGeneration: number; generationOf: (email: string) => Promise<number> },
): Promise<Record<string, boolean>> {
  const login = ({ email }: { email: string }, password = PASSWORD) =>
    observeRequest(() => retryRequest(() => client.login({ email, password })));
  const isRevoked = async ({ sessionToken }: { sessionToken: string }) =>
    (await observeRequest(() => retryRequest(() => client.emailStatus(sessionToken)))).errno ===
    SERVICE_ERRORS.INVALID_TOKEN.errno;
  const checks = {
    'unchanged accounts that cannot sign in': (await login(unchanged)).outcome === 'served',
    'sessions that are still valid':
      (await isRevoked(unchanged)) && (await isRevoked(signedOut)) && (await isRevoked(changed)),
    'deleted accounts that reappeared': (await login(deleted)).errno === SERVICE_ERRORS.UNKNOWN_ACCOUNT.errno,
    'replaced passwords that do not return "must be reset"':
      (await login(changed)).errno === SERVICE_ERRORS.ACCOUNT_MUST_BE_RESET.errno,
    'verifications that were undone': (await login(verified)).value?.verified === true,
  };
  const { forgotToken, code } = await requestForgotCode(services, client, changed.email);
  const accountResetToken = await client.verifyForgotCode(forgotToken, code);
  await client.resetAccount({ email: changed.email, newPassword: NEXT_PASSWORD, accountResetToken });
  return {
    ...checks,
    'users who could not sign in after a password reset': (await login(changed, NEXT_PASSWORD)).outcome === 'served',
    'generations after a reset that do not exceed all earlier ones':
      (await generationOf(changed.email)) > highestGeneration,
  };
}

/** Returns the highest generation (password version) that any region has for an account. */
async function readGeneration(email: string, { environment }: ScenarioContext): Promise<number> {
  const cql = 'SELECT generation FROM picl_claims.accounts WHERE normalized_email = ?';
  const rows = await Promise.all(
    environment.regions.map((region) => environment.operatorSession(region).execute(cql, [email])),
  );
  return Math.max(...rows.flat().map(({ generation }) => Number(generation)));
}

/**
 * Scenario `restore`: restores the whole cluster after an accidental TRUNCATE. Revoked credentials must never become
 * valid, even briefly.
 */

import { SERVICE_ERRORS } from '../../../app/accounts/service-errors.ts';
import type { AccountsClient } from '../../../app/client/client.ts';
import { operate } from '../environment/commands.ts';
import { brokenOf, type Finding, none, type ProofContext, type ProofRow, scaled } from '../proof-row.ts';
import { backUp } from '../ring/night.ts';
import { answerTo, clientIn, retryRequest } from '../services/client.ts';
import { mailForgotten, makeAccount, makeUnverified, NEXT_PASSWORD, PASSWORD } from '../services/material.ts';
import type { Services } from '../services/services.ts';
import { machineClock } from '../workload/testbed.ts';
import { restingAccounts } from './moving-rows.ts';

const HOUSEHOLDS = 10;
/** Stays below the per-client limit on confirmation reads. */
const THIEF_EVERY_MS = 1000;

type Household = Awaited<ReturnType<typeof makeHousehold>>;

export const restore: ProofRow = {
  name: 'restore',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName, scale } = context;
    const { ring, regions } = environment;
    const beside = [ring.witness];
    const services = await environment.services();
    const witnessAdded = await operate(context, 'ring add --yes', { beside });
    const replicasOn = await restingAccounts(context);
    const households: Household[] = [];
    const backup = await backUp(ring, async () => {
      for (let number = 0; number < scaled(HOUSEHOLDS, scale, { atLeast: 2 }); number += 1)
        households.push(
          await makeHousehold(services, clientIn(services, regions[number % 2] ?? ''), `${runName}-${number}`),
        );
    });
    // Rotate the Cassandra role passwords, so that the backup has outdated ones.
    await operate(context, 'keys renew --passwords');
    await operate(context, 'cluster init', { beside });
    for (const household of households) await endThings(household);
    const highest = Math.max(
      ...(await Promise.all(households.map(({ changed }) => generationOf(changed.email, context)))),
    );
    await environment.operatorIn(regions[0]).execute('TRUNCATE picl_claims.accounts');

    const thief = startThief(households);
    const { seconds, init } = await restoreWithStops(context, backup).finally(thief.stop);
    const findings: Finding[] = [
      none(
        `requests with revoked credentials that succeeded during the restore, out of ${thief.tries.length}`,
        thief.tries.filter(Boolean).length,
      ),
      { kind: 'safety', what: 'cluster init on the partly restored cluster', found: init, holds: init === 'refused' },
      await replicasOn(ring.nodes.filter(({ dataCentre }) => dataCentre === regions[0])),
      await replicasOn(beside),
    ];
    const looks = [];
    for (const household of households)
      looks.push(...Object.entries(await lookAt(household, { services, highest, context })));
    for (const [what, all] of Map.groupBy(looks, ([what]) => what))
      findings.push(none(what, all.filter(([, holds]) => !holds).length));
    const witnessRemoved = await operate(context, `ring remove --node ${ring.witness.name} --yes`, { beside });
    await ring.erase(ring.witness);
    return {
      tried: `all accounts truncated, then seven nodes restored in ${seconds} s with two interruptions; ${households.length} changes of each kind since the backup`,
      ...brokenOf(findings),
      details: { seconds, witnessAdded, witnessRemoved },
    };
  },
};

async function restoreWithStops(context: ProofContext, backup: string) {
  const beside = [context.environment.ring.witness];
  const command = `ring restore --all --backup ${backup} --yes`;
  let seconds = 0;
  for (const stopAt of ['start the restored nodes: waiting', 'log in as operator: done'])
    seconds += await operate(context, command, { beside, stopAt });
  const init = await operate(context, 'cluster init', { beside }).then(
    () => 'opened it',
    ({ message }: Error) => (message.includes('half restored') ? 'refused' : message),
  );
  return { seconds: seconds + (await operate(context, command, { beside })), init };
}

/** Creates one account for each kind of change that follows the backup. */
async function makeHousehold(services: Services, client: AccountsClient, key: string) {
  const account = (name: string) => makeAccount(client, `${name}-${key}@example.org`);
  return {
    client,
    steady: await account('steady'),
    signedOut: await account('signed-out'),
    changed: await account('changed'),
    deleted: await account('deleted'),
    verified: await makeUnverified(services, client, `verified-${key}@example.org`),
  };
}

async function endThings({ client, signedOut, changed, deleted, verified }: Household): Promise<void> {
  await retryRequest(() => client.destroySession(signedOut.sessionToken));
  await retryRequest(() =>
    client.changePassword({ email: changed.email, oldPassword: PASSWORD, newPassword: NEXT_PASSWORD }),
  );
  await retryRequest(() => client.destroyAccount({ email: deleted.email, password: PASSWORD }));
  await retryRequest(() => client.verifyEmail(verified));
}

/** Simulates an attacker who keeps retrying revoked credentials. */
function startThief(households: readonly Household[]) {
  /** Whether each attempt succeeded. */
  const tries: boolean[] = [];
  let goesOn = true;
  const trying = households.slice(0, 2).map(async ({ client, signedOut, changed, deleted }) => {
    const ways: readonly (() => Promise<unknown>)[] = [
      () => client.emailStatus(signedOut.sessionToken),
      ...[changed, deleted].map(
        ({ email }) =>
          () =>
            client.login({ email, password: PASSWORD }),
      ),
    ];
    while (goesOn)
      for (const way of ways) {
        tries.push((await answerTo(way)).ending === 'served');
        await machineClock.pause(THIEF_EVERY_MS);
      }
  });
  const stop = () => {
    goesOn = false;
    return Promise.all(trying);
  };
  return { tries, stop };
}

/** @returns a map from each kind of violation to true if it did not occur. */
async function lookAt(
  { client, steady, signedOut, changed, deleted, verified }: Household,
  { services, highest, context }: { services: Services; highest: number; context: ProofContext },
): Promise<Record<string, boolean>> {
  const login = ({ email }: { email: string }, password = PASSWORD) =>
    answerTo(() => retryRequest(() => client.login({ email, password })));
  const hasEnded = async ({ sessionToken }: { sessionToken: string }) =>
    (await answerTo(() => retryRequest(() => client.emailStatus(sessionToken)))).errno ===
    SERVICE_ERRORS.INVALID_TOKEN.errno;
  const looks = {
    'unchanged accounts that cannot sign in': (await login(steady)).ending === 'served',
    'sessions that are still valid':
      (await hasEnded(steady)) && (await hasEnded(signedOut)) && (await hasEnded(changed)),
    'deleted accounts that reappeared': (await login(deleted)).errno === SERVICE_ERRORS.UNKNOWN_ACCOUNT.errno,
    'replaced passwords that do not return "must be reset"':
      (await login(changed)).errno === SERVICE_ERRORS.ACCOUNT_MUST_BE_RESET.errno,
    'verifications that were undone': (await login(verified)).value?.verified === true,
  };
  const { forgotToken, code } = await mailForgotten(services, client, changed.email);
  const accountResetToken = await client.verifyForgotCode(forgotToken, code);
  await client.resetAccount({ email: changed.email, newPassword: NEXT_PASSWORD, accountResetToken });
  return {
    ...looks,
    'users who could not sign in after a password reset': (await login(changed, NEXT_PASSWORD)).ending === 'served',
    'generations after a reset that do not exceed all earlier ones':
      (await generationOf(changed.email, context)) > highest,
  };
}

async function generationOf(email: string, { environment }: ProofContext): Promise<number> {
  const cql = 'SELECT generation FROM picl_claims.accounts WHERE normalized_email = ?';
  const rows = await Promise.all(
    environment.regions.map((region) => environment.operatorIn(region).execute(cql, [email])),
  );
  return Math.max(...rows.flat().map(({ generation }) => Number(generation)));
}

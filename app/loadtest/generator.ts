/**
 * Runs one load generator process. It prepares the scenarios, sends its share of the load, and then audits a sample of
 * the accounts that it created, to check that none was lost.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { checkStatus, createAccountScenarios } from './account-scenarios.ts';
import { type Account, openAccounts } from './accounts.ts';
import { createHttp } from './http.ts';
import { clockFrom, runOpenLoop, runScenario, type Scenario, type Timed } from './open-loop.ts';
import { AUDIT_REQUEST, type GeneratorLine, type Plan, SCENARIOS, type ScenarioName } from './plan.ts';
import { createRecorder } from './recorder.ts';
import { classifyError } from './responses.ts';
import { createSample } from './sample.ts';
import { measureSpeed } from './speed.ts';
import { createSyncScenarios } from './sync-scenarios.ts';

/**
 * The maximum number of attempts for a setup request. A service that has just started may respond with 503, and token
 * servers take a while to discover a new storage node.
 */
const PREPARE_TRIES = 20;
const PREPARE_PAUSE_MS = 3000;
const AUDITED_ACCOUNTS_MAX = 500;
const AUDITS_AT_ONCE = 25;

export async function runGenerator(plan: Plan, print: (line: GeneratorLine) => void): Promise<void> {
  const speed = await measureSpeed();
  const clock = clockFrom(plan.startsAt);
  const recorder = createRecorder(plan.sliceSeconds);
  // The callback records the latency of the internal hop from the public HTTP service to the signing service.
  const http = createHttp((ms) => recorder.hop(clock.now(), ms));
  const accounts = await openAccounts(plan, http, prepare);
  const { tokensUrl } = plan;
  const sync =
    tokensUrl === undefined
      ? undefined
      : await createSyncScenarios({ ...plan, tokensUrl }, { accounts, http, prepare });
  const created = createSample<Account>(AUDITED_ACCOUNTS_MAX);
  const all: Partial<Record<ScenarioName, Scenario | undefined>> = {
    ...(await createAccountScenarios(accounts, prepare)),
    ...sync?.scenarios,
    ...(plan.mailUrl === undefined ? { 'password-reset': undefined } : {}),
    'sign-up': async (timed) => {
      const account = await accounts.signUp(timed);
      created.add(account);
      await sync?.startSyncing(account, timed);
    },
  };
  const scenarios = new Map(SCENARIOS.flatMap((name) => (all[name] === undefined ? [] : [[name, all[name]] as const])));
  print({ type: 'ready', ...speed, skipped: SCENARIOS.filter((name) => !scenarios.has(name)) });

  const flush = () => {
    for (const line of recorder.take()) print(line);
  };
  const timer = setInterval(flush, 1000 * plan.sliceSeconds);
  await runOpenLoop(plan, { scenarios, recorder, clock });
  for (let first = 0; first < created.items.length; first += AUDITS_AT_ONCE) {
    const options = { name: AUDIT_REQUEST, at: clock.now(), dueAt: clock.now(), recorder, clock };
    const audit = (account: Account) =>
      runScenario((timed) => timed(AUDIT_REQUEST, () => checkStatus(accounts, account)), options);
    await Promise.all(created.items.slice(first, first + AUDITS_AT_ONCE).map(audit));
  }
  clearInterval(timer);
  flush();
  print({ type: 'done' });
  await http.close();
}

/**
 * Sends a setup request before the load starts. The request is not measured, and is retried while the service is
 * unavailable. An incorrect response (kind `wrong`) is not retried.
 */
const prepare: Timed = async (name, request) => {
  for (let tries = 1; ; tries += 1) {
    try {
      return await request();
    } catch (error) {
      const { kind, text } = classifyError(error);
      if (kind === 'wrong' || tries === PREPARE_TRIES) throw new Error(`${name} before the load failed: ${text}`);
    }
    await sleep(PREPARE_PAUSE_MS);
  }
};

/**
 * Runs one load generator process. It prepares the scenarios, sends its share of the load, and then audits a sample of
 * the new and the seeded accounts, to check that none was lost.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from '../platform/concurrency/waiting.ts';
import { checkEmailStatus, createAccountScenarios } from './account-scenarios.ts';
import { type Account, prepareAccounts } from './accounts.ts';
import { createFirefoxScenarios } from './firefox-scenarios.ts';
import { holdConnections } from './held-connections.ts';
import { createHttp } from './http.ts';
import { createRunClock, runOpenLoop, runScenario, type Scenario, type Timed } from './open-loop.ts';
import {
  AUDIT_REQUEST,
  FIREFOX_SCENARIOS,
  type GeneratorLine,
  needsDevices,
  type Plan,
  SCENARIOS,
  type ScenarioName,
  SEEDED_AUDIT_REQUEST,
} from './plan.ts';
import { createRecorder } from './recorder.ts';
import { classifyError } from './responses.ts';
import { createSample } from './sample.ts';
import { measureCpuSpeed } from './speed.ts';
import { createSyncScenarios } from './sync-scenarios.ts';

/**
 * The maximum number of attempts for a setup request. A service that has just started may respond with 503, and token
 * servers take a while to discover a new storage node.
 */
const MAX_SETUP_ATTEMPTS = 20;
const SETUP_RETRY_DELAY_MS = 3000;
const AUDITED_ACCOUNTS_MAX = 500;
const AUDITED_SEEDED_ACCOUNTS = 100;
const AUDIT_CONCURRENCY = 25;

export async function runGenerator(plan: Plan, print: (line: GeneratorLine) => void): Promise<void> {
  const cpuSpeed = await measureCpuSpeed();
  const clock = createRunClock(plan.startsAt);
  const recorder = createRecorder(plan.sliceSeconds);
  // The callback records the latency of the internal hop from the public HTTP service to the signing service.
  const http = createHttp((ms) => recorder.hop(clock.now(), ms));
  const accounts = await prepareAccounts(plan, http, prepare);
  const { tokensUrl } = plan;
  const sync =
    tokensUrl === undefined
      ? undefined
      : await createSyncScenarios({ ...plan, tokensUrl }, { accounts, http, prepare });
  const hasDevices = needsDevices(plan.steps);
  const firefoxScenarios =
    tokensUrl !== undefined && hasDevices
      ? await createFirefoxScenarios({ ...plan, tokensUrl }, { accounts, http, prepare })
      : {};
  const createdAccounts = createSample<Account>(AUDITED_ACCOUNTS_MAX);
  const scenariosByName: Partial<Record<ScenarioName, Scenario | undefined>> = {
    ...(await createAccountScenarios(accounts, prepare)),
    ...sync?.scenarios,
    ...firefoxScenarios,
    ...(plan.mailUrl === undefined ? { 'password-reset': undefined } : {}),
    'sign-up': async (timed) => {
      const account = await accounts.signUp(timed);
      createdAccounts.add(account);
      await sync?.startSyncing(account, timed);
    },
  };
  const scenarios = new Map(
    SCENARIOS.flatMap((name) => (scenariosByName[name] === undefined ? [] : [[name, scenariosByName[name]] as const])),
  );
  const unused: readonly ScenarioName[] = hasDevices ? [] : FIREFOX_SCENARIOS;
  const skipped = SCENARIOS.filter((name) => !scenarios.has(name) && !unused.includes(name));
  print({ type: 'ready', ...cpuSpeed, skipped });

  const flush = () => {
    for (const line of recorder.take()) print(line);
  };
  const timer = setInterval(flush, 1000 * plan.sliceSeconds);
  await Promise.all([
    runOpenLoop(plan, { scenarios, recorder, clock }),
    holdConnections(plan, { accounts, recorder, clock }),
  ]);
  const audit = async (name: string, sample: readonly Account[]) => {
    for (let offset = 0; offset < sample.length; offset += AUDIT_CONCURRENCY) {
      const options = { name, at: clock.now(), dueAt: clock.now(), recorder, clock };
      const auditOne = (account: Account) =>
        runScenario((timed) => timed(name, () => checkEmailStatus(accounts, account)), options);
      await Promise.all(sample.slice(offset, offset + AUDIT_CONCURRENCY).map(auditOne));
    }
  };
  await audit(AUDIT_REQUEST, createdAccounts.items);
  if (plan.seeded !== undefined)
    await audit(SEEDED_AUDIT_REQUEST, Array.from({ length: AUDITED_SEEDED_ACCOUNTS }, accounts.pickAccount));
  clearInterval(timer);
  flush();
  print({ type: 'done' });
  await http.close();
}

/**
 * Sends a setup request before the load starts. The request is not measured, and is retried while the service is
 * unavailable. An incorrect response (kind `wrong`) is not retried.
 */
const prepare: Timed = (name, request) =>
  retry(request, {
    shouldRetry: (error, attempt) => classifyError(error).kind !== 'wrong' && attempt < MAX_SETUP_ATTEMPTS,
    pause: () => sleep(SETUP_RETRY_DELAY_MS),
  }).catch((error: unknown) => {
    throw new Error(`${name} before the load failed: ${classifyError(error).text}`);
  });

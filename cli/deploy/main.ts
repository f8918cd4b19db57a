/** Runs `picl-idp deploy`: checks its input, holds the lock, and reports the result. */

import { resolveNs } from 'node:dns/promises';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../app/platform/concurrency/waiting.ts';
import { EXIT_FAILURE, EXIT_OK } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { primaryRegion, servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { requireSessionPlugin } from '../aws/session.ts';
import { readNodeVersion } from '../cassandra/cluster/aws-hosts.ts';
import { runCli } from '../project/child.ts';
import { loadEnvironment } from '../project/environments.ts';
import { existingUser } from '../smoke-test/existing-user.ts';
import { runSmokeTest } from '../smoke-test/smoke-test.ts';
import { API_RULE_NAMES } from '../topology/api-rule-names.ts';
import { readAccountState } from './account-state.ts';
import { cancelDeploy } from './cancel.ts';
import { type Context, type DeployOptions, DeployRefused, type Outcome, type Services } from './context.ts';
import { deploy } from './deploy.ts';
import { deleteExistingUser, EXISTING_USER_CHECK } from './existing-user.ts';
import { acquireLock, type Lock } from './lock.ts';
import { NIGHTLY_DELETION_CHECK } from './objections.ts';
import { checkRunningVersion } from './old-versions.ts';
import { ACCOUNT_CHECK_NAMES } from './prerequisites.ts';
import { createReporter } from './report.ts';
import { planAndRollBack } from './rollback-command.ts';
import { readSchema } from './schema.ts';
import { uncommittedBakeFiles } from './sources.ts';
import { listRegisteredNodes } from './sync-state.ts';

const RESUME_HINT = 'Stack operations go on in AWS unchecked, so run this again to finish';
const EXPIRED_CREDENTIALS = /ExpiredToken|token\b.* expired|session has expired/i;
/** EC2's error code, and its two messages, which other services quote without the code. */
const PENDING_VERIFICATION =
  /PendingVerification|in this region is being validated|account is currently being verified/;
const VERIFICATION_HINT =
  "AWS is verifying this account's first launch in the region, which can take four hours. After AWS's email, run this again";

const SERVICES: Services = {
  clock: systemClock,
  requireTunnels: requireSessionPlugin,
  resolveNs,
  runCli,
  readSchema,
  readNodeVersion,
  listRegisteredNodes,
  runSmokeTest,
  existingUser,
};

/** @returns the exit code. */
export async function runDeployCommand(
  name: string,
  options: DeployOptions,
  overrides: Partial<Services>,
): Promise<number> {
  const reporter = createReporter(name, options.json, console);
  const services = { ...SERVICES, ...overrides };
  const workFolder = mkdtempSync(join(tmpdir(), 'picl-idp-deploy-'));
  let lockRequest: Promise<Lock> | undefined;
  // Waits for the request, because a signal can arrive while the lock is being written.
  const heldLock = async () => lockRequest?.catch(() => undefined);
  const interruption = new AbortController();
  const interrupted = Promise.withResolvers<never>();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => {
      interruption.abort(new Error(`stopped by ${signal}. ${RESUME_HINT}`));
      interrupted.reject(interruption.signal.reason);
    });
  // After a signal, `run` continues in the background until the process exits. This stops it before its next change.
  const assertLockHeld = async () => {
    const lock = await heldLock();
    await lock?.assertHeld();
  };
  const run = async (): Promise<Outcome> => {
    const environment = loadEnvironment(name);
    checkOptions(environment, options);
    const context = { environment, options, services, reporter, workFolder, assertLockHeld };
    // The stuck deploy may hold the lock, whose region may also be down.
    if (options.cancel) return cancelDeploy(context);
    const region = primaryRegion(environment).name;
    await requireAccount({ account: environment.account, region });
    if (!options.plan) {
      // Later steps reach a clustered environment's databases and dbwriters through SSM tunnels.
      const isClustered = environment.kind === 'cluster';
      if (isClustered) services.requireTunnels();
      lockRequest = acquireLock(name, { region, takeOver: options.unlock === true, signal: interruption.signal });
      await lockRequest;
      interruption.signal.throwIfAborted();
    }
    return deployOrRollBack(context);
  };
  const outcome = await Promise.race([run(), interrupted.promise]).catch(async (error: unknown) =>
    outcomeOfError(error, { hasLock: (await heldLock()) !== undefined }),
  );
  const lock = await heldLock();
  await lock?.release().catch((error: unknown) => reporter.log(`the next deploy needs --unlock: ${explain(error)}`));
  rmSync(workFolder, { recursive: true, force: true });
  reporter.result({ ...outcome, filesToCommit: uncommittedBakeFiles() });
  // Exiting also stops the child process of the current step.
  if (interruption.signal.aborted) process.exit(EXIT_FAILURE);
  return outcome.cause === undefined ? EXIT_OK : EXIT_FAILURE;
}

function outcomeOfError(error: unknown, { hasLock }: { readonly hasLock: boolean }): Outcome {
  const cause = explain(error);
  if (error instanceof DeployRefused) return { outcome: 'refused', cause };
  if (PENDING_VERIFICATION.test(cause)) return { outcome: 'failed', cause: `${cause}\n${VERIFICATION_HINT}` };
  // Only a run that has taken the lock can have started stack operations, which continue without its credentials.
  if (hasLock && EXPIRED_CREDENTIALS.test(cause))
    return { outcome: 'failed', cause: `${cause}\nRenew your credentials. ${RESUME_HINT}` };
  return { outcome: 'failed', cause };
}

async function deployOrRollBack(context: Context): Promise<Outcome> {
  const { options, reporter } = context;
  // A plan only reads, and a rollback cancels running updates instead of waiting for them.
  const waitForStacks = !options.plan && !options.rollback;
  const found = await reporter.step('read the account', () => readAccountState(context, { waitForStacks }));
  const state = { ...found, warnings: [...found.warnings, ...checkRunningVersion(found)] };
  // A run that throws is repeated, and the next run deletes the test account.
  const outcome = await (options.rollback ? planAndRollBack(context, state) : deploy(context, state));
  if (!options.plan) await deleteExistingUser(context, state.deployed);
  return outcome;
}

function checkOptions(environment: Environment, { smokeTestRegions, skipCheck }: DeployOptions): void {
  requireAmong(
    '--smoke-test-regions',
    [...servingRegions(environment).map(({ name }) => name), 'none'],
    smokeTestRegions,
  );
  const checkNames = [...ACCOUNT_CHECK_NAMES, ...API_RULE_NAMES, NIGHTLY_DELETION_CHECK, EXISTING_USER_CHECK];
  requireAmong('--skip-check', checkNames, skipCheck);
}

function requireAmong(option: string, allowed: readonly string[], values: readonly string[] = []): void {
  const unknown = values.filter((value) => !allowed.includes(value));
  if (unknown.length > 0)
    throw new DeployRefused(`${option}: got ${unknown.join(', ')}, allowed: ${allowed.join(', ')}`);
}

/** Runs the checks of `picl-idp doctor` that tell whether a deploy can succeed. */

import { delegationCheck } from '../doctor/delegation.ts';
import { PREREQUISITE_CHECKS, runChecks } from '../doctor/examine.ts';
import type { Check, Finding } from '../doctor/finding.ts';
import { mailCheck } from '../doctor/mail.ts';
import { titleOf } from '../doctor/titles.ts';
import { type Context, DeployRefused } from './context.ts';
import type { Survey } from './survey.ts';

/** Lists what only a person can do. Without DNS delegation, new certificates would wait for hours and then fail. */
export async function findManualTasks(
  context: Context,
  survey: Survey,
): Promise<Record<'dns' | 'mail', readonly string[]>> {
  const find = async (check: Check) => faultsIn(await run(context, survey, [check], false));
  return { dns: await find(delegationCheck), mail: await find(mailCheck) };
}

/** In an environment that already runs, a failed check is only a warning, so that it cannot block a fix. */
export async function checkAccount(context: Context, survey: Survey): Promise<void> {
  const checks = PREREQUISITE_CHECKS.filter((check) => check !== delegationCheck);
  const findings = await run(context, survey, checks, true);
  const faults = faultsIn(findings);
  const createsStacks = survey.input.changed.some(({ name }) => !survey.deployed.some((stack) => stack.name === name));
  if (faults.length > 0 && createsStacks)
    throw new DeployRefused(['the account is not ready:', ...faults].join('\n  '));
  for (const fault of faults) context.reporter.log(`warning: ${fault}`);
  const unknown = findings.filter(({ verdict }) => verdict === 'cannot-tell').map(({ subject }) => titleOf(subject));
  if (unknown.length > 0) context.reporter.log(`inconclusive, see picl-idp doctor: ${unknown.join('; ')}`);
}

function run({ environment, services }: Context, { sources }: Survey, checks: readonly Check[], fix: boolean) {
  const { resolveNs, resolveCaa } = services;
  const { stacks, pipelineStacks: releaseStacks } = sources;
  return runChecks({ environment, stacks, releaseStacks, fix, resolveNs, resolveCaa, contact: undefined }, checks);
}

function faultsIn(findings: readonly Finding[]): readonly string[] {
  return findings
    .filter(({ verdict }) => verdict === 'fault')
    .map(({ subject, detail, remedy }) => `${titleOf(subject)}: ${detail}${remedy ? ` -> ${remedy}` : ''}`);
}

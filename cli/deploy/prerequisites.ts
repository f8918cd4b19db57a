/** Runs the checks of `picl-idp doctor` that tell whether a deploy can succeed. */

import { PREREQUISITE_CHECKS, runCheck } from '../doctor/examine.ts';
import type { Check, Finding, Verdict } from '../doctor/finding.ts';
import { mailCheck } from '../doctor/mail.ts';
import { isForeignStack } from '../doctor/name-conflicts.ts';
import { titleOf } from '../doctor/titles.ts';
import { type Context, listMessage } from './context.ts';
import type { Survey } from './survey.ts';

type CheckName = keyof typeof PREREQUISITE_CHECKS;

export interface AccountVerdict {
  /** Why the deploy must stop. */
  readonly objections: readonly string[];
  readonly warnings: readonly string[];
}

export const ACCOUNT_CHECK_NAMES = Object.keys(PREREQUISITE_CHECKS) as readonly CheckName[];
/** These examine or complete what the deploy's first steps set up. */
const CHECKS_AFTER_SETUP: readonly CheckName[] = [
  'bootstrap',
  'deploy-permissions',
  'linked-roles',
  'shared-images',
  'images',
];
/** These would report the remains of a failed creation, which the deploy clears. */
const CHECKS_AFTER_CLEANUP: readonly CheckName[] = ['ses-identity', 'leftovers', 'name-conflicts'];

/** Lists what only a person can do. Without DNS delegation, new certificates would wait for hours and then fail. */
export async function findManualTasks(
  context: Context,
  survey: Survey,
): Promise<Record<'dns' | 'mail', readonly string[]>> {
  const find = async (check: Check, ...verdicts: readonly Verdict[]) =>
    (await run(context, survey, check, { fix: false }))
      .filter(({ verdict }) => verdicts.includes(verdict))
      .map(describe);
  const dns = context.options.skipCheck?.includes('delegation')
    ? []
    : await find(PREREQUISITE_CHECKS.delegation, 'fault');
  return { dns, mail: await find(mailCheck, 'fault', 'warning') };
}

/** Runs each check at one of two stages: before the confirmation if it can, and otherwise after the setup. */
export async function checkAccount(context: Context, survey: Survey, stage: 'plan' | 'setup'): Promise<AccountVerdict> {
  const { planInput, deployed, failed } = survey;
  const { skipCheck = [] } = context.options;
  const later = [...CHECKS_AFTER_SETUP, ...(failed.length > 0 ? CHECKS_AFTER_CLEANUP : [])];
  const stageOf = (name: CheckName) => (later.includes(name) ? 'setup' : 'plan');
  // `findManualTasks` checks the delegation.
  const skipped = [...skipCheck, 'delegation'];
  const names = ACCOUNT_CHECK_NAMES.filter((name) => stageOf(name) === stage && !skipped.includes(name));
  const createsStacks = planInput.changed.some(({ name }) => !deployed.some((stack) => stack.name === name));
  const faults: string[] = [];
  const warnings: string[] = [];
  for (const name of names) {
    for (const finding of await run(context, survey, PREREQUISITE_CHECKS[name], { fix: stage === 'setup' })) {
      // No check may block a fix for a running environment, unless the deploy would overwrite another project's stack.
      const isBlocking = createsStacks && (planInput.isFirstDeploy || isForeignStack(finding));
      if (finding.verdict === 'fault' && isBlocking) faults.push(`[${name}] ${describe(finding)}`);
      else if (finding.verdict !== 'ok') warnings.push(describe(finding));
    }
  }
  const lines = [...faults, 'If a check is wrong, pass --skip-check with its [name]'];
  return { objections: faults.length === 0 ? [] : [listMessage('the account is not ready:', lines)], warnings };
}

function run({ environment, services }: Context, { sources }: Survey, check: Check, { fix }: { fix: boolean }) {
  const { resolveNs, resolveCaa } = services;
  const { stacks, pipelineStacks: releaseStacks } = sources;
  return runCheck({ environment, stacks, releaseStacks, fix, resolveNs, resolveCaa, contact: undefined }, check);
}

function describe({ subject, verdict, detail, remedy }: Finding): string {
  const title = `${titleOf(subject)}${verdict === 'cannot-tell' ? ' (inconclusive)' : ''}`;
  return `${title}: ${detail}${remedy ? ` -> ${remedy}` : ''}`;
}

/** Tests when and how `picl-idp deploy` prints the commands of its plan. */

import { expect, test } from '@jest/globals';
import { printedCdkOptions } from '../../../cli/deploy/cdk-options.ts';
import { createReporter, type Result } from '../../../cli/deploy/report.ts';
import type { PrintedStep } from '../../../cli/plan/step.ts';

const STEPS: readonly PrintedStep[] = [
  { title: 'create the policy', commands: ['npx upload'], minutes: 1 },
  { title: 'create the boundary', commands: ['npx upload'], minutes: 1 },
  { title: 'bake', commands: ['npx pipelines', 'npx bake'], afterwards: 'commit', minutes: 35 },
];

function report(outcome: Result['outcome'], { steps = STEPS, json = false } = {}): string[] {
  const lines: string[] = [];
  const log = (text: string) => void lines.push(...text.split('\n'));
  const reporter = createReporter('prod', json, { log, error: log });
  reporter.plan({ releases: { deployed: undefined, next: {} }, tasks: [], warnings: [], steps });
  reporter.result({ outcome, filesToCommit: [] });
  return lines;
}

test('--plan prints a script, in which steps with the same command share it', () =>
  expect(report('planned').slice(-10)).toEqual([
    '',
    '# 1. create the policy',
    '# 2. create the boundary',
    'npx upload',
    '# 3. bake',
    'npx pipelines',
    'npx bake',
    '# commit',
    '',
    'prod was not changed, because of --plan.',
  ]));

test.each(['refused', 'deployed'] as const)('a plan that is %s prints no commands', (outcome) =>
  expect(report(outcome).join('\n')).not.toContain('npx'),
);

test('the plan of a rollback offers no commands', () => {
  const steps = [{ title: 'restore prod-us-east-1-box', commands: [], minutes: 35 }];
  expect(report('planned', { steps })).toEqual([
    'Deployed: nothing',
    'Next: an unknown version, from an unknown commit',
    'Plan for prod, about 35 min:',
    '  1. restore prod-us-east-1-box (35 min)',
    'prod was not changed, because of --plan.',
  ]);
});

test('with --json, only the plan event has the commands', () =>
  expect(report('planned', { json: true }).map((line) => JSON.parse(line))).toEqual([
    expect.objectContaining({ event: 'plan', minutes: 37, steps: STEPS }),
    { event: 'result', environment: 'prod', outcome: 'planned', filesToCommit: [] },
  ]));

test('a printed cdk deploy names the assembly of the plan, and can force an update', () =>
  expect(printedCdkOptions({ assembly: 'my build', force: true }).join(' ')).toContain("--app 'my build' --force"));

/** Tests that every alarm has a runbook entry, and every entry has an alarm. */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { type AssembledStack, asArray, resourcesOf, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { isUrgent } from '../../../lib/monitoring/alarm-urgency.ts';
import { anchorOf } from '../../../lib/monitoring/runbook.ts';
import { hardenedStacks, projectStacks, sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const PARTS = ['Urgency.', 'What it means.', 'First checks.', 'Likely causes.', 'What to do.', 'Resolved when.'];

const text = readFileSync('docs/runbook.md', 'utf8');
const [alarmText = ''] = text.split('\n## Common steps\n');
const [, ...sections] = alarmText.split(/^## /m);
const entries = sections.map((section) => {
  const [heading = '', ...body] = section.split('\n');
  return { heading, body: body.join('\n') };
});
const alarmsOf = (stacks: readonly AssembledStack[]) =>
  resourcesOf(stacks, 'AWS::CloudWatch::Alarm').map(({ stack, id, resource }) => ({
    place: `${stack.name}/${id}`,
    stack,
    properties: resource.Properties ?? {},
  }));
const alarms = alarmsOf(sharedStacks());
/** Includes the alarms that only optional settings add. */
const fixtureAlarms = [...alarms, ...alarmsOf(hardenedStacks())];
/** Includes the alarms of `regions/`, for checks that apply to every deployment. */
const allAlarms = [...fixtureAlarms, ...alarmsOf(projectStacks())];

test('every alarm links to a runbook entry: add the missing ones to docs/runbook.md', () => {
  const anchors = entries.map(({ heading }) => anchorOf(heading));
  const unlinked = allAlarms.filter(({ properties }) => !anchors.includes(anchorIn(properties['AlarmDescription'])));
  expect(alarms.length).toBeGreaterThan(0);
  expect(unlinked.map(({ place }) => place)).toEqual([]);
});

test('every runbook entry belongs to an alarm or a budget', () => {
  const budgets = resourcesOf(sharedStacks(), 'AWS::Budgets::Budget').map(({ resource }) =>
    String(Object(resource.Properties?.['Budget']).BudgetName),
  );
  // test/lib/mysql/aurora.system.test.ts checks the entries for MySQL, which no shared fixture has.
  const linked = new Set([
    ...entries.flatMap(({ heading }) => (heading.startsWith('MySQL ') ? anchorOf(heading) : [])),
    ...fixtureAlarms.map(({ properties }) => anchorIn(properties['AlarmDescription'])),
    ...budgets.map((name) => anchorOf(name.split(' / ')[1] ?? '')),
  ]);
  expect(entries.length).toBeGreaterThan(20);
  expect(entries.map(({ heading }) => heading).filter((heading) => !linked.has(anchorOf(heading)))).toEqual([]);
});

test("no command builds a role's ARN from its name, which would omit security.rolePath", () =>
  expect(text.match(/arn:aws:iam::\S*:role\/\S*/g)).toBeNull());

test('runbook entries have unique anchors', () => {
  const anchors = entries.map(({ heading }) => anchorOf(heading));
  expect(new Set(anchors).size).toBe(anchors.length);
});

test.each(entries)('$heading: has six non-empty parts in the standard order', ({ body }) => {
  const parts = [...body.matchAll(/^\*\*(.+?)\*\* (\S)/gm)].map(([, part]) => part);
  expect(parts).toEqual(PARTS);
});

test("each entry has the urgency of its alarm's description", () => {
  const inRunbook = entries.map(
    ({ heading, body }) => `${heading}. ${/^\*\*Urgency\.\*\* ([\w ]+)/m.exec(body)?.[1]}.`,
  );
  expect(inRunbook).toEqual(
    entries.map(({ heading }) => `${heading}. ${isUrgent(heading) ? 'Urgent' : 'Can wait until morning'}.`),
  );
  const descriptions = fixtureAlarms.map(({ properties }) => String(properties['AlarmDescription']));
  expect(descriptions.filter((description) => !inRunbook.includes(description.split(' Runbook: ')[0] ?? ''))).toEqual(
    [],
  );
});

test('a failed backup is as urgent as the missing backup that it leads to', () =>
  expect(['Backup job failed', 'Daily backup is missing'].map(isUrgent)).toEqual([true, true]));

describe('notifications', () => {
  test('every region with alarms has an urgent one, as the validation of pagerTopics assumes', () => {
    const urgent = fixtureAlarms.filter(({ properties }) =>
      String(properties['AlarmDescription']).includes(' Urgent. '),
    );
    expect(new Set(urgent.map(({ stack }) => stack.name))).toEqual(
      new Set(fixtureAlarms.map(({ stack }) => stack.name)),
    );
  });

  test('every alarm notifies its topic when it fires and when it clears', () => {
    const silent = allAlarms.filter(
      ({ properties }) =>
        asArray(properties['AlarmActions']).length === 0 || asArray(properties['OKActions']).length === 0,
    );
    expect(silent.map(({ place }) => place)).toEqual([]);
  });

  test('alarm names are unique literals that start with the environment and the region', () => {
    const names = alarms.map(({ stack, properties }) => [properties['AlarmName'], stack] as const);
    const misnamed = names.filter(
      ([name, { environment, region }]) =>
        !(typeof name === 'string' && name.startsWith(`${environment} ${region} / `)),
    );
    expect(misnamed).toEqual([]);
    expect(new Set(names.map(([name]) => name)).size).toBe(names.length);
  });

  test('every region of a clustered environment has alarms and an email subscription', () => {
    const regions = new Set(
      sharedStacks()
        .filter(({ layer }) => layer === 'network')
        .map(({ environment, region }) => `${environment}-${region}-monitoring`),
    );
    expect(new Set(alarms.map(({ stack }) => stack.name))).toEqual(regions);
    const mailboxes = resourcesOf(sharedStacks(), 'AWS::SNS::Subscription')
      .filter(({ stack, resource }) => stack.layer === 'monitoring' && resource.Properties?.['Protocol'] === 'email')
      .map(({ stack }) => stack.name);
    expect(new Set(mailboxes)).toEqual(regions);
  });
});

test("anchorOf follows GitHub's rules for heading anchors", () =>
  expect(anchorOf("AWS's budget: 4/5 is spent")).toBe('awss-budget-45-is-spent'));

function anchorIn(description: TemplateValue | undefined): string {
  const [, anchor = 'none'] = / Runbook: (?:docs\/runbook\.md|https:\S+)#([a-z0-9-]+)$/.exec(String(description)) ?? [];
  return anchor;
}

test('the manual lists as untested exactly the urgent alarms that need a metric of AWS other than request counts', () => {
  const twoNodes = stacksAfter({ 'prod.shape.twoRegions.sync.nodePerRegion': true }, 'prod');
  const untested = [...fixtureAlarms, ...alarmsOf(twoNodes)]
    .filter(({ properties }) => JSON.stringify(properties).includes('"Namespace":"AWS/'))
    .map(({ properties }) => String(properties['AlarmName']).split(' / ')[1] ?? '')
    .filter((title) => isUrgent(title) && !title.endsWith('5xx rate is high'));
  const [, list = ''] = readFileSync('docs/aws/alarms.md', 'utf8').split('no test has fired them:');
  // No shared fixture has MySQL.
  expect(new Set(list.match(/(?<=^- )[^,\n]+/gm))).toEqual(new Set([...untested, 'MySQL replica lag is high']));
});

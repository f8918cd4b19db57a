/** Tests that neither a deploy that adds a metric nor the way back can page, because an alarm lacks its metric. */

import { expect, test } from '@jest/globals';
import { SERVICE_HEALTH_ALARM } from '../../../cli/deploy/alarms.ts';
import { planRollback } from '../../../cli/deploy/rollback-plan.ts';
import { ownMetricsOf } from '../../../cli/topology/alarms.ts';
import { type AssembledStack, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const previous = stacksOf(sharedStacks(), 'prod');
const withProbe = stacksAfter({ 'prod.shape.twoRegions.probe': true }, 'prod');

const alarmsOf = (stacks: readonly AssembledStack[]) => resourcesOf(stacks, 'AWS::CloudWatch::Alarm');

test('the alarms on a new metric warm up if they fire on silence, and cannot make a deploy roll back', () => {
  const added = alarmsOf(withProbe).filter(({ resource }) => ownMetricsOf(resource).includes('ProbeFailed'));
  const onSilence = added.filter(({ resource }) => resource.Properties?.['TreatMissingData'] === 'breaching');
  expect(onSilence).not.toEqual([]);
  expect(onSilence.filter(({ resource }) => !resource.Properties?.['WarmUpConfiguration'])).toEqual([]);
  expect(added.filter(({ id }) => SERVICE_HEALTH_ALARM.test(id))).toEqual([]);
});

test('a rollback first removes exactly the new alarms, and then restores the services', () => {
  const { stacks, obstacles } = planRollback(
    withProbe,
    { stacks: previous, schema: { cassandra: 8 } },
    { store: 'cassandra', applied: 8, required: 8 },
    { schemas: [], registered: [] },
  );
  expect(obstacles).toEqual([]);
  expect(stacks.slice(0, 3).map(({ name }) => name)).toEqual([
    'prod-us-east-1-monitoring',
    'prod-us-west-2-monitoring',
    'prod-us-west-2-services',
  ]);
  const alarmIds = (all: readonly AssembledStack[]) =>
    alarmsOf(all.filter(({ name }) => /-us-(east-1|west-2)-monitoring/.test(name))).map(({ id }) => id);
  expect(alarmIds(stacks)).toEqual(alarmIds(previous));
});

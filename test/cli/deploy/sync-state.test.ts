/** Tests when a deploy initializes or migrates Sync storage. */

import { expect, test } from '@jest/globals';
import type { AccountState } from '../../../cli/deploy/account-state.ts';
import type { Context } from '../../../cli/deploy/context.ts';
import { afterMigrations } from '../../../cli/deploy/schema.ts';
import { surveySync } from '../../../cli/deploy/sync-state.ts';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const PROD = stacksOf(sharedStacks(), 'prod');
const OLDER: AssembledStack[] = JSON.parse(JSON.stringify(PROD).replaceAll(/"ami-\w+"/g, '"ami-0123456789abcdef0"'));
const NO_INSTANCES = PROD.filter(({ layer }) => layer !== 'sync');
const syncSchema = afterMigrations({ store: 'sync', applied: 0, required: 0 });
const READY = { syncNode: 'https://us-east-1.sync.idp.example.org', syncSchema };
const MIGRATING = { ...READY, syncSchema: { ...syncSchema, required: syncSchema.applied + 1 } };

test.each([
  ['an unchanged node needs nothing', PROD, READY, true, []],
  ['a node that is added again is initialized again', NO_INSTANCES, READY, false, ['init']],
  ['an interrupted initialization is repeated', PROD, {}, false, ['init']],
  ['a new image is preceded by a migration', OLDER, READY, true, ['migrate']],
  ['a node that the CDK CLI deployed is migrated too', OLDER, {}, true, ['init', 'migrate']],
  ['an unreachable database does not block a fix', OLDER, READY, false, []],
  ['instances that never booted do not block a fix', OLDER, {}, false, ['init']],
  ['an unfinished migration is not skipped', OLDER, MIGRATING, false, ['migrate']],
])('%s', async (_, deployed, value, isReachable, expected) => {
  const readSchema = async () => (isReachable ? syncSchema : Promise.reject(new Error('no tunnel')));
  const context = { options: {}, services: { readSchema }, reporter: { log: () => undefined } } as unknown as Context;
  const state = { deployed, record: { value } } as unknown as AccountState;
  const { syncNodesToInit, syncNodesToMigrate } = await surveySync(context, state, PROD);
  expect([syncNodesToInit[0] && 'init', syncNodesToMigrate[0] && 'migrate'].filter(Boolean)).toEqual(expected);
});

test('the commands of --plan include the migration of an unreachable database', async () => {
  const services = { readSchema: () => Promise.reject(new Error('no tunnel')) };
  const context = { options: { plan: true }, services, reporter: { log: () => undefined } } as unknown as Context;
  const state = { deployed: OLDER, record: { value: {} } } as unknown as AccountState;
  expect((await surveySync(context, state, PROD)).syncNodesToMigrate).toMatchObject([{ region: 'us-east-1' }]);
});

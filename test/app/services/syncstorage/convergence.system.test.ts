/** Simulated devices converge when their requests alternate between two instances on one real MySQL database. */

import { afterAll, beforeAll, jest } from '@jest/globals';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { toSyncTime } from '../../../../app/services/syncstorage/times.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { convergenceCases } from './support/convergence-cases.ts';
import { ALL_CHOICES, dataTypeCases } from './support/data-type-cases.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { steppedWaitClock } from './support/stepped-device.ts';
import { NODE, START, serveStore } from './support/storage-service.ts';

jest.setTimeout(600_000);

/** Every fifteenth, which includes no type, all types, and the first four without Add-ons and History. */
const SAMPLED_CHOICES = ALL_CHOICES.filter((_, index) => index % 15 === 0);

type Instance = ReturnType<typeof serveStore>;

const { settings } = useMysqlRecords();
const clock = { ms: START };
let instances: readonly [Instance, Instance];

async function openInstance(): Promise<Instance> {
  const now = () => toSyncTime(clock.ms);
  const store = await openMysqlRecords({
    settings: settings(),
    address: NODE,
    quotaBytes: undefined,
    log: SILENT,
    now,
  });
  return serveStore(store, clock, { waitClock: steppedWaitClock(clock) });
}
beforeAll(async () => {
  instances = [await openInstance(), await openInstance()];
});
afterAll(() => Promise.all(instances.map(({ close }) => close())));

convergenceCases(() => instances);
dataTypeCases(() => instances, SAMPLED_CHOICES);

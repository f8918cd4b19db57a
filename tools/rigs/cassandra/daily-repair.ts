/**
 * Triggers the daily Paxos repair on a Cassandra test node, by running the production scheduler with a fast-forwarded
 * clock.
 */

import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { pino } from 'pino';
import { createManagementClient } from '../../../app/cassandra/node/management/client.ts';
import { readRepairRecords } from '../../../app/cassandra/node/repair/records.ts';
import { createRepairScheduler } from '../../../app/cassandra/node/repair/scheduler.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import type { TestNode } from './plan.ts';

const REPAIR_TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 100;

/** Resolves when the repair is recorded. @throws Error after two minutes. */
export async function runDailyPaxosRepair({ name, address, managementUrl: url }: TestNode): Promise<void> {
  await using dataFolder = await mkdtempDisposable(join(tmpdir(), 'picl-idp-repair-'));
  const management = createManagementClient({ url, timeoutMs: REPAIR_TIMEOUT_MS });
  let now = 0;
  const tick = createRepairScheduler({
    management,
    address,
    dataFolder: dataFolder.path,
    log: pino({ enabled: false }),
    now: () => now,
  });
  const deadline = Date.now() + REPAIR_TIMEOUT_MS;
  try {
    // The scheduler writes the `decisions` record when the Paxos repair has finished.
    while ((await readRepairRecords(dataFolder.path))?.decisions === undefined) {
      if (Date.now() > deadline)
        throw new Error(`${name} did not finish its Paxos repair within ${REPAIR_TIMEOUT_MS} ms`);
      now += HOUR_MS;
      await Promise.all([tick(), wait(POLL_INTERVAL_MS)]);
    }
  } finally {
    await management.close();
  }
}

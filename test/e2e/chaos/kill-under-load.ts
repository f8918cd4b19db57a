/** Kills processes under load, then checks that the box recovers and loses no acknowledged write. */

import { setTimeout as wait } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { createRandom, type Random } from '../../../tools/prove/workload/random.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { fixedPorts } from '../../support/ports.ts';
import { SEED } from '../../support/seed.ts';
import { startWorkload } from './workload.ts';

const BETWEEN_KILLS_MS_MIN = 200;
const BETWEEN_KILLS_MS_MAX = 1400;
const RECOVERY_TIMEOUT_MS = 120_000;
const RENAMERS = 6;
/** The test waits for this many acknowledged requests per kill, however long they take. */
const ACKNOWLEDGED_PER_KILL_MIN = 10;
export const TEST_TIMEOUT_MS = 600_000;

interface KillOptions {
  /** The options that choose the number of processes. */
  readonly form: readonly string[];
  readonly kills: number;
  /** Every nth kill targets the box process itself, which is then restarted. */
  readonly boxKilledEvery: number;
  /** The names of all programs that must be killed, sorted. */
  readonly programs: readonly string[];
}

export async function killUnderLoad({ form, kills, boxKilledEvery, programs }: KillOptions): Promise<void> {
  const parameters = [...form, ...(await fixedPorts()).options];
  let box = await startBox({ parameters });
  const { accountsUrl, dataFolder } = box;
  const workload = await startWorkload(accountsUrl, { renamers: RENAMERS });
  const random = createRandom(SEED);
  const killed: Record<string, number> = {};
  const hasEnough = () => workload.acknowledged() > ACKNOWLEDGED_PER_KILL_MIN * kills && workload.hasEachKind();
  try {
    for (let kill = 1; kill <= kills; kill += 1) {
      await wait(BETWEEN_KILLS_MS_MIN + random.below(BETWEEN_KILLS_MS_MAX - BETWEEN_KILLS_MS_MIN));
      // A write that is acknowledged only after the last kill proves nothing.
      if (kill === kills) await until('enough acknowledged requests', hasEnough, { timeoutMs: RECOVERY_TIMEOUT_MS });
      if (kill % boxKilledEvery === 0) {
        await box.kill();
        box = await startBox({ dataFolder, parameters });
        killed['box'] = (killed['box'] ?? 0) + 1;
      } else {
        const name = await killOne(box, killed, random);
        killed[name] = (killed[name] ?? 0) + 1;
      }
    }
    const healedFrom = Date.now();
    await waitForRecovery({ url: accountsUrl, acknowledgedAfter: healedFrom, people: workload });
    await workload.stop();
    expect(workload.unexpectedErrors).toEqual([]);
    // Check that every kind of process was killed at least once.
    expect(Object.keys(killed).sort()).toEqual(programs);
    await workload.verify(accountsUrl);
    expect(await box.stop()).toBe(0);
  } finally {
    await workload.stop();
    await box.stop();
  }
}

/** Kills a child process of the kind that has been killed least often. @returns its program name */
async function killOne(box: TestBox, killed: Readonly<Record<string, number>>, random: Random): Promise<string> {
  for (;;) {
    const processes = (await box.processes()).flatMap(({ pid, command }) => {
      const [, name] = /([a-z-]+)\.js/.exec(command) ?? [];
      return name === undefined ? [] : [{ pid, name, order: (killed[name] ?? 0) + random.fraction() }];
    });
    const [chosen] = processes.sort((one, other) => one.order - other.order);
    if (chosen !== undefined) {
      try {
        process.kill(chosen.pid, 'SIGKILL');
        return chosen.name;
      } catch {
        // The process has just exited with its parent, so pick another.
      }
    }
    await wait(BETWEEN_KILLS_MS_MIN);
  }
}

async function waitForRecovery({
  url,
  acknowledgedAfter,
  people: workload,
}: {
  url: string;
  acknowledgedAfter: number;
  people: { lastAcknowledgedAt(): number };
}): Promise<void> {
  const deadline = Date.now() + RECOVERY_TIMEOUT_MS;
  for (;;) {
    const status = await fetch(`${url}/__heartbeat__`).then(
      (response) => response.status,
      () => 0,
    );
    if (status === 200 && workload.lastAcknowledgedAt() > acknowledgedAfter) return;
    if (Date.now() > deadline) throw new Error(`the box did not recover: the heartbeat responded with ${status}`);
    await wait(100);
  }
}

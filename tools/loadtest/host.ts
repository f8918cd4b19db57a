/** Watches this host while it runs the target of a load test: how busy its CPUs are, and how fast they are. */

import { fork } from 'node:child_process';
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { MODULUS_BITS } from '../../app/services/keysigner/key-set.ts';
import { allocatorTunables } from '../../app/services/webhead/stretcher/process.ts';

/** The shortest pause between reference hashes. They then use less than a tenth of a core. */
const HASH_PAUSE_SECONDS_MIN = 5;
const HASHES_MAX = 100;
const SIGNATURES_PER_HASH = 10;

interface Times {
  readonly elapsedMs: number;
  readonly cpuMs: number;
}

interface Sample extends Times {
  /** In seconds since the start of the run. */
  readonly at: number;
}

export interface HostSamples {
  /** The utilization of all CPUs, for each slice of the run. */
  readonly busyPercents: readonly number[];
  readonly hashes: readonly Sample[];
  readonly signatures: readonly Sample[];
}

interface WatchOptions {
  /** In ms since the epoch. */
  readonly startsAt: number;
  readonly seconds: number;
  readonly sliceSeconds: number;
}

/** Resolves at the end of the run. It hashes and signs throughout, because the speed of a shared host drifts. */
export async function watchHost(
  { startsAt, seconds, sliceSeconds }: WatchOptions,
  signal: AbortSignal,
): Promise<HostSamples> {
  const sleepUntil = (at: number) => sleep(Math.max(0, startsAt + 1000 * at - Date.now()), undefined, { signal });
  const toSample = (times: Times): Sample => ({ ...times, at: (Date.now() - startsAt) / 1000 });
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: MODULUS_BITS });
  const hashes: Sample[] = [];
  const signatures: Sample[] = [];
  const busyPercents: number[] = [];
  await sleepUntil(0);
  const pauseMs = 1000 * Math.max(HASH_PAUSE_SECONDS_MIN, seconds / HASHES_MAX);
  // glibc reads its tunables when a process starts, so the hashes need a process of their own.
  const hasher = fork(join(import.meta.dirname, 'reference-hash.ts'), [String(pauseMs)], {
    env: { GLIBC_TUNABLES: allocatorTunables() },
  });
  hasher.on('message', (times: Times) => hashes.push(toSample(times)));
  const signer = setInterval(
    async () => signatures.push(toSample(await timeSignature(privateKey))),
    pauseMs / SIGNATURES_PER_HASH,
  );
  try {
    let before = readCpuTimes();
    for (let at = sliceSeconds; at <= seconds; at += sliceSeconds) {
      await sleepUntil(at);
      const after = readCpuTimes();
      const busyMs = after.busyMs - before.busyMs;
      const idleMs = after.idleMs - before.idleMs;
      // No time has passed if this process was stalled for a whole slice. The previous sample then covers this slice.
      busyPercents.push(busyMs + idleMs > 0 ? (100 * busyMs) / (busyMs + idleMs) : (busyPercents.at(-1) ?? 0));
      before = after;
    }
  } finally {
    hasher.kill();
    clearInterval(signer);
  }
  return { busyPercents, hashes, signatures };
}

/** Signs as a keysigner does: on the thread pool, and at normal priority, which the hashing process lacks. */
async function timeSignature(privateKey: KeyObject): Promise<Times> {
  const startedAt = performance.now();
  const cpuBefore = process.cpuUsage();
  await promisify(sign)('sha256', Buffer.alloc(32), privateKey);
  const { user, system } = process.cpuUsage(cpuBefore);
  return { elapsedMs: performance.now() - startedAt, cpuMs: (user + system) / 1000 };
}

function readCpuTimes(): { busyMs: number; idleMs: number } {
  const times = cpus().map((cpu) => cpu.times);
  return {
    busyMs: times.reduce((sum, { user, nice, sys, irq }) => sum + user + nice + sys + irq, 0),
    idleMs: times.reduce((sum, { idle }) => sum + idle, 0),
  };
}

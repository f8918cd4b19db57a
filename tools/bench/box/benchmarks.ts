/** Benchmarks of a box (the single-host deployment that `npm start` runs): startup time, and latency while a service hangs. */

import { setTimeout as wait } from 'node:timers/promises';
import { createAccountsClient } from '../../../app/client/client.ts';
import { AccountsError } from '../../../app/client/errors.ts';
import { descendantProcesses } from '../../rigs/processes.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { BENCH_PASSWORD } from '../hawk-accounts.ts';
import { timeCommand } from '../processes.ts';
import { startWithNpm } from './start.ts';

const BARE_TIMEOUT_MS = 1000;

/** Compares the time until `npm start` serves with the time that npm takes to start Node and load Fastify. */
export const boxReady: Benchmark = {
  name: 'box.ready',
  targetRatio: 2.2,
  lowerIsBetter: true,
  run: async (bench) => {
    const result = await compareWithBaseline(bench, {
      measureBaseline: () => timeCommand(bench, ['npm', 'exec', '--call', 'node --require fastify --eval 0'], {}),
      measure: async () => {
        const { readyMs, stop } = await startWithNpm(bench);
        await stop();
        return readyMs;
      },
    });
    return { ...result, unit: 'ms' };
  },
};

/**
 * Pauses the dbwriter, the keysigner and the stretcher (the password hashing process), one at a time, and compares the
 * highest API latency with that of a bare timeout of one second. A 503 counts as a response.
 */
export const boxUnavailable: Benchmark = {
  name: 'box.unavailable',
  targetRatio: 1.95,
  lowerIsBetter: true,
  run: async (bench) => {
    const { url, pid } = await startWithNpm(bench, ['--separate-processes']);
    const account = { email: 'unavailable@example.org', password: BENCH_PASSWORD, preVerified: true };
    const { sessionToken } = await createAccountsClient({ url }).createAccount(account);
    const client = createAccountsClient({ url, retriesMax: 0 });
    const { id } = await client.putDevice(sessionToken, { name: 'device', type: 'desktop' });
    const publicKey = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' } as const;
    const requests = [
      () => client.emailStatus(sessionToken),
      () => client.putDevice(sessionToken, { id, name: 'renamed' }),
      () => client.signCertificate(sessionToken, { publicKey, durationMs: 60_000 }),
    ];
    const measure = async () => {
      const durationsMs: number[] = [];
      for (const role of ['dbwriter', 'keysigner', 'stretcher']) {
        const roleProcesses = (await descendantProcesses(pid)).filter(({ command }) => command.includes(`/${role}.js`));
        if (roleProcesses.length === 0) throw new Error(`npm start has no ${role} process`);
        for (const child of roleProcesses) process.kill(child.pid, 'SIGSTOP');
        try {
          for (const request of requests) durationsMs.push(await measureLatency(request));
        } finally {
          for (const child of roleProcesses) process.kill(child.pid, 'SIGCONT');
        }
      }
      return Math.max(...durationsMs);
    };
    const measureBaseline = () => measureLatency(() => wait(bench.ms(BARE_TIMEOUT_MS)));
    return { ...(await compareWithBaseline(bench, { measureBaseline, measure })), unit: 'ms' };
  },
};

/** Milliseconds until the request succeeds or gets a 503. */
async function measureLatency(request: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await request().catch((error: unknown) => {
    if (!(error instanceof AccountsError && error.statusCode === 503)) throw error;
  });
  return performance.now() - startedAt;
}

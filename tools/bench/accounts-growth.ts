/**
 * The `accounts.growth` benchmark: status polls and account lookups with a million accounts, compared with a thousand.
 */

import { join } from 'node:path';
import { type Benchmark, compareWithBaseline } from './benchmark.ts';
import { type CpuMeter, createCpuMeter } from './cpu-time.ts';
import { fillStore, seededEmail } from './fill-store.ts';
import { createDataFolder, startServices } from './services.ts';
import type { Workbench } from './workbench.ts';
import { checkedRate, startGenerator } from './workers.ts';

const SMALL_STORE_ACCOUNTS = 1000;
const LARGE_STORE_ACCOUNTS = 1_000_000;
/** The number of sessions that the load signs requests with. They are spread evenly across the accounts. */
const USABLE_SESSIONS = 1000;
const SAMPLE_MS = 1000;
const CONNECTIONS = 10;

export const accountsGrowth: Benchmark = {
  name: 'accounts.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const smallStore = await startSeededService(bench, 'few', bench.count(SMALL_STORE_ACCOUNTS));
    const largeStore = await startSeededService(bench, 'many', bench.count(LARGE_STORE_ACCOUNTS));
    const generator = bench.shared(startGenerator);
    const measureRate = async ({ url, signers, meter }: SeededService) => {
      const load = { url, connections: bench.count(CONNECTIONS), ms: bench.ms(SAMPLE_MS) };
      const poll = { ...load, method: 'GET', path: '/v1/recovery_email/status', signers } as const;
      // Does the same email lookup as a login, without the password hash.
      const body = JSON.stringify({
        email: seededEmail(Math.floor(Math.random() * bench.count(SMALL_STORE_ACCOUNTS))),
      });
      const lookup = { ...load, method: 'POST', path: '/v1/account/status', body, signers: [] } as const;
      const pollsPerSecond = checkedRate(await meter.during(() => generator.run(poll)));
      const lookupsPerSecond = checkedRate(await meter.during(() => generator.run(lookup)));
      // The harmonic mean is the rate of an even mix of the two requests.
      return 2 / (1 / pollsPerSecond + 1 / lookupsPerSecond);
    };
    // Warm up both services.
    await measureRate(smallStore);
    await measureRate(largeStore);
    const result = await compareWithBaseline(bench, {
      measureBaseline: () => measureRate(smallStore),
      measure: () => measureRate(largeStore),
    });
    return { ...result, unit: 'look-ups/s', cpuMsPerRequest: largeStore.meter.perRequest() };
  },
};

interface SeededService {
  readonly url: string;
  readonly signers: Awaited<ReturnType<typeof fillStore>>;
  readonly meter: CpuMeter;
}

async function startSeededService(bench: Workbench, name: string, accounts: number): Promise<SeededService> {
  const folder = join(bench.folder, name);
  await createDataFolder(folder);
  const file = join(folder, 'accounts.sqlite');
  const { progress } = bench;
  const signers = await fillStore({ file, accounts, sessionsUsable: Math.min(USABLE_SESSIONS, accounts), progress });
  const services = await startServices(bench, { folder });
  return { url: services.url('webhead'), signers, meter: createCpuMeter(services) };
}

/**
 * The `accounts.growth` benchmark: status polls and account lookups with a million accounts, compared with a thousand.
 */

import { join } from 'node:path';
import { type BenchRow, compareWithBaseline } from './bench-row.ts';
import { type CpuMeter, createCpuMeter } from './cpu-time.ts';
import { filledEmail, fillStore } from './fill-store.ts';
import { createDataFolder, startServices } from './services.ts';
import type { Workbench } from './workbench.ts';
import { expectOk, startGenerator } from './workers.ts';

const FEW = 1000;
const MANY = 1_000_000;
/** The number of sessions that the load signs requests with. They are spread evenly across the accounts. */
const SIGNERS = 1000;
const ROUNDS = 9;
const SLICE_MS = 1000;
const CONNECTIONS = 10;

export const accountsGrowth: BenchRow = {
  name: 'accounts.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const few = await startSeeded(bench, 'few', bench.count(FEW));
    const many = await startSeeded(bench, 'many', bench.count(MANY));
    const generator = bench.shared(startGenerator);
    const measureRate = async ({ url, signers, meter }: SeededService) => {
      const load = { url, connections: bench.count(CONNECTIONS), ms: bench.ms(SLICE_MS) };
      const poll = { ...load, method: 'GET', path: '/v1/recovery_email/status', signers } as const;
      // Does the same email lookup as a login, without the password hash.
      const body = JSON.stringify({ email: filledEmail(Math.floor(Math.random() * bench.count(FEW))) });
      const lookUp = { ...load, method: 'POST', path: '/v1/account/status', body, signers: [] } as const;
      const polls = expectOk(await meter.during(() => generator.run(poll)));
      const lookUps = expectOk(await meter.during(() => generator.run(lookUp)));
      // The harmonic mean is the rate of an even mix of the two requests.
      return 2 / (1 / polls + 1 / lookUps);
    };
    // Warm up both services.
    await measureRate(few);
    await measureRate(many);
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: () => measureRate(few),
      measure: () => measureRate(many),
    });
    return { ...result, unit: 'look-ups/s', cpuMsPerRequest: many.meter.perRequest() };
  },
};

interface SeededService {
  readonly url: string;
  readonly signers: Awaited<ReturnType<typeof fillStore>>;
  readonly meter: CpuMeter;
}

async function startSeeded(bench: Workbench, name: string, accounts: number): Promise<SeededService> {
  const folder = join(bench.folder, name);
  await createDataFolder(folder);
  const file = join(folder, 'accounts.sqlite');
  const { progress } = bench;
  const signers = await fillStore({ file, accounts, sessionsUsable: Math.min(SIGNERS, accounts), progress });
  const services = await startServices(bench, { folder });
  return { url: services.url('webhead'), signers, meter: createCpuMeter(services) };
}

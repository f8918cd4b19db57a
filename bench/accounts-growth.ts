/**
 * The `accounts.growth` benchmark: status polls and account lookups with a million accounts, compared with a thousand.
 */

import { join } from 'node:path';
import { alternate, type BenchRow } from './bench-row.ts';
import { filledEmail, fillStore } from './fill-store.ts';
import { meterProcessors, type ProcessorMeter } from './processor-time.ts';
import { createDataFolder, startServices } from './services.ts';
import type { Workbench } from './workbench.ts';
import { expectOk, startGenerator } from './workers.ts';

const FEW = 1000;
const MANY = 1_000_000;
/** The number of sessions with known tokens, spread across all accounts. */
const SIGNERS = 1000;
const ROUNDS = 9;
const SLICE_MS = 1000;
const CONNECTIONS = 10;

export const accountsGrowth: BenchRow = {
  name: 'accounts.growth',
  bar: 0.9,
  run: async (bench) => {
    const few = await startFilled(bench, 'few', bench.count(FEW));
    const many = await startFilled(bench, 'many', bench.count(MANY));
    const generator = bench.shared(startGenerator);
    const ask = async ({ url, signers, meter }: Filled) => {
      const load = { url, connections: bench.count(CONNECTIONS), ms: bench.ms(SLICE_MS) };
      const poll = { ...load, method: 'GET', path: '/v1/recovery_email/status', signers } as const;
      // Does the same email lookup as a login, without the password hash.
      const body = JSON.stringify({ email: filledEmail(Math.floor(Math.random() * bench.count(FEW))) });
      const lookUp = { ...load, method: 'POST', path: '/v1/account/status', body, signers: [] } as const;
      const polls = expectOk(await meter.during(() => generator.ask(poll)));
      const lookUps = expectOk(await meter.during(() => generator.ask(lookUp)));
      return 2 / (1 / polls + 1 / lookUps);
    };
    await ask(few);
    await ask(many);
    const figures = await alternate(bench, { rounds: ROUNDS, bare: () => ask(few), load: () => ask(many) });
    return { ...figures, unit: 'look-ups/s', processorMs: many.meter.perRequest() };
  },
};

interface Filled {
  readonly url: string;
  readonly signers: Awaited<ReturnType<typeof fillStore>>;
  readonly meter: ProcessorMeter;
}

async function startFilled(bench: Workbench, name: string, accounts: number): Promise<Filled> {
  const folder = join(bench.folder, name);
  await createDataFolder(folder);
  const file = join(folder, 'accounts.sqlite');
  const { progress } = bench;
  const signers = await fillStore({ file, accounts, sessionsUsable: Math.min(SIGNERS, accounts), progress });
  const services = await startServices(bench, { folder });
  return { url: services.url('webhead'), signers, meter: meterProcessors(services) };
}

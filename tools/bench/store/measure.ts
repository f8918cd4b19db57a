/** Compares the services on a database server with the same statements by that database's plain driver. */

import { availableParallelism } from 'node:os';
import { normalizeEmail } from '../../../app/domain/accounts/email-address.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import type { StoreSettings } from '../../../app/storage/settings.ts';
import { type BenchResult, compareWithBaseline } from '../benchmark.ts';
import { createCpuMeter } from '../cpu-time.ts';
import type { Services } from '../services.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, measureTotalRate, startCreateLoad, startDriverBaseline, startGenerator } from '../workers.ts';
import { createAccounts } from './create.ts';

const CORES = availableParallelism();
const ACCOUNTS = 40;
const SETUP_CONCURRENCY = 4;
/** Concurrency of both the polls and the baseline's reads. */
const POLLS_IN_FLIGHT = 16 * CORES;
const POLL_INTERVAL_MS = 1500;
const POLL_WARM_UP_MS = 8000;
const CREATIONS = 200;
const CREATIONS_IN_FLIGHT = 16;
/** Concurrency of the warm-up rounds. It ramps up because cold JVMs time out under full load. */
const WARM_UP_CONCURRENCIES = [2, 4, 8, CREATIONS_IN_FLIGHT];

export interface StoreUnderTest {
  readonly services: Services;
  /** The worker that replays recorded statements, relative to tools/bench. */
  readonly baselineProgram: string;
  settings(role: 'webhead' | 'dbwriter'): StoreSettings;
  recordPoll(storedId: string, normalizedEmail: string): Promise<unknown>;
  recordCreation(): Promise<unknown>;
}

/** Compares status polls through the public API with reading the session and its account directly. */
export async function measurePolls(bench: Workbench, store: StoreUnderTest): Promise<BenchResult> {
  const { services } = store;
  const generator = startGenerator(bench);
  const readers = Array.from({ length: CORES }, () => startDriverBaseline(bench, store.baselineProgram));
  await measureTotalRate(readers, { kind: 'connect', settings: store.settings('webhead') });
  const creations = bench.count(ACCOUNTS);
  const { signers } = await createAccounts({ ...dbwriterEndpoint(services), creations, inFlight: SETUP_CONCURRENCY });
  const sequences = await Promise.all(
    signers.map(({ id, email }) => store.recordPoll(storedTokenId(id), normalizeEmail(email))),
  );
  const request = { url: services.url('webhead'), method: 'GET', path: '/v1/recovery_email/status' } as const;
  const poll = (ms: number) => generator.run({ ...request, signers, connections: POLLS_IN_FLIGHT, ms: bench.ms(ms) });
  const readDirectly = (ms: number) =>
    measureTotalRate(readers, { kind: 'repeat', sequences, inFlight: POLLS_IN_FLIGHT / CORES, ms: bench.ms(ms) });
  await readDirectly(POLL_WARM_UP_MS);
  await poll(POLL_WARM_UP_MS);
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    measureBaseline: () => readDirectly(POLL_INTERVAL_MS),
    measure: async () => checkedRate(await meter.during(() => poll(POLL_INTERVAL_MS))),
  });
  return { ...result, unit: 'polls/s', cpuMsPerRequest: meter.perRequest() };
}

/** Compares account creation through the dbwriter service with executing the same statements directly. */
export async function measureCreations(bench: Workbench, store: StoreUnderTest): Promise<BenchResult> {
  const { services } = store;
  const createWorker = startCreateLoad(bench);
  const baselineWorker = startDriverBaseline(bench, store.baselineProgram);
  await baselineWorker.run({ kind: 'connect', settings: store.settings('dbwriter') });
  const creations = bench.count(CREATIONS);
  const create = (inFlight = CREATIONS_IN_FLIGHT) =>
    createWorker.run({ ...dbwriterEndpoint(services), creations, inFlight });
  const replayStatements = async (inFlight = CREATIONS_IN_FLIGHT) => {
    const sequences: unknown[] = [];
    while (sequences.length < creations) sequences.push(await store.recordCreation());
    return (await baselineWorker.run({ kind: 'once', sequences, inFlight })).perSecond;
  };
  for (const inFlight of WARM_UP_CONCURRENCIES) {
    await create(inFlight);
    await replayStatements(inFlight);
  }
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    measureBaseline: () => replayStatements(),
    measure: async () => (await meter.during(() => create())).perSecond,
  });
  return { ...result, unit: 'creations/s', cpuMsPerRequest: meter.perRequest() };
}

/** Returns the dbwriter's URL and a reference to the secret that webheads sign calls with. */
function dbwriterEndpoint(services: Services): { readonly url: string; readonly secret: string } {
  return { url: services.url('dbwriter'), secret: services.secrets.webheadToDbwriter };
}

/** Runs every flow once for each fault at each of its steps, and then with seeded combinations of faults. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createOperatorCommands } from '../../../app/services/dbwriter/operator/commands.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import { createRandom } from '../../../tools/prove/workload/random.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import { clientOf } from '../../support/secured-user.ts';
import { SEED } from '../../support/seed.ts';
import { PUBLIC_URL, type StoreBacking } from '../../support/store-fixture.ts';
import { FLOWS, type Flow, SQL_FLOWS } from './flows.ts';

/**
 * A write is `refused` with a definite error, `lost` before it is applied, or `applied` without confirmation. `outage`
 * is like `applied`, and the store then fails until the request ends.
 */
const WRITE_FAULTS = ['refused', 'lost', 'applied', 'outage'] as const;
type Fault = (typeof WRITE_FAULTS)[number] | 'dropped';
/** Chooses the fault for a step, which is a store write or the response to a request. */
type Plan = (faults: readonly Fault[], index: number) => Fault | undefined;

/** The writes that requests await. */
const WRITE = /^(change(?=Email)|create|set|mark|lock|unlock|delete|kill|take|spend|add)[A-Z]/;
const SEEDED_RUNS = 4;
const SEEDED_FAULTS_MAX = 3;

function createInjector() {
  let choose: ((step: string, faults: readonly Fault[]) => Fault | undefined) | undefined;
  let isDown = false;
  const call = async (name: string, run: () => Promise<unknown>) => {
    if (isDown) throw new StoreUnavailable('down');
    const fault = WRITE.test(name) ? choose?.(name, WRITE_FAULTS) : undefined;
    if (fault === undefined) return run();
    if (fault === 'applied' || fault === 'outage') await run();
    isDown = fault === 'outage';
    throw new StoreUnavailable(fault, { outcomeUnknown: fault !== 'refused' });
  };
  return {
    use: (chooser: typeof choose) => {
      choose = chooser;
    },
    wrap: (store: AccountStore) =>
      new Proxy(store, {
        get: (_, name: keyof AccountStore) => {
          const method = store[name];
          return method && ((...args: unknown[]) => call(name, () => Reflect.apply(method, store, args)));
        },
      }),
    onResponse: (step: string) => {
      isDown = false;
      if (choose?.(step, ['dropped'])) throw new StoreUnavailable('no response', { outcomeUnknown: true });
    },
  };
}

export function describeInterruptedFlows(name: string, open: () => Promise<StoreBacking>, { isSql = true } = {}): void {
  describe(`on ${name}, a user who follows the advice after any failure completes`, () => {
    const injector = createInjector();
    let service: AccountsService;
    beforeAll(async () => {
      const backing = await open();
      service = await startAccountsService({ backing: { ...backing, store: injector.wrap(backing.store) } });
    });
    afterAll(() => service.close());

    /** @returns the faults that were possible at each step */
    const run = async (flow: Flow, plan: Plan) => {
      const commands = createOperatorCommands(service.fixture.context, {
        contentUrl: PUBLIC_URL,
        sweep: async () => {},
      });
      const { act, check, emails } = await flow({
        service,
        client: clientOf(service, injector.onResponse),
        operator: (command) => command(commands).finally(() => injector.onResponse('operator command')),
      });
      const steps: (readonly Fault[])[] = [];
      const history: string[] = [];
      const mailsBefore = service.fixture.mails.length;
      injector.use((step, faults) => {
        const fault = plan(faults, steps.push(faults) - 1);
        history.push(fault === undefined ? step : `${step} (${fault})`);
        return fault;
      });
      try {
        await act().finally(() => injector.use(undefined));
        const sent = service.fixture.mails.slice(mailsBefore).map(({ kind }) => kind);
        expect(sent).toEqual(expect.arrayContaining([...emails]));
        await check();
      } catch (cause) {
        throw new Error(`FUZZ_SEED=${SEED}: ${history.join(', ')}`, { cause });
      }
      return steps;
    };

    test.each(Object.entries({ ...FLOWS, ...(isSql && SQL_FLOWS) }))('%s', async (title, flow) => {
      const steps = await run(flow, () => undefined);
      expect(steps).toContain(WRITE_FAULTS);
      for (const [target, faults] of steps.entries())
        for (const fault of faults) await run(flow, (_faults, index) => (index === target ? fault : undefined));
      const random = createRandom(SEED + title.length);
      for (let runs = 0; runs < SEEDED_RUNS; runs += 1) {
        let left = SEEDED_FAULTS_MAX;
        await run(flow, (faults) => (random.below(3) === 0 && left-- > 0 ? random.pick(faults) : undefined));
      }
    });
  });
}

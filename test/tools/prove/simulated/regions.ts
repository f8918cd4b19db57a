/** A minimal in-memory store for two regions, with lag, races and unknown outcomes. It can have one injected bug. */

import type { TestbedRegion } from '../../../../tools/prove/workload/testbed.ts';
import { simulateAccounts } from './accounts.ts';
import { simulateTokens } from './tokens.ts';
import { createWire, type WireOptions } from './wire.ts';

export function simulateRegions(options: WireOptions): readonly TestbedRegion[] {
  const wire = createWire(options);
  const accounts = simulateAccounts(wire);
  const tokensIn = simulateTokens(wire, accounts);
  return wire.views.map((view) => ({
    name: view.name,
    store: { ...accounts.stepsIn(view), ...tokensIn(view) },
  }));
}

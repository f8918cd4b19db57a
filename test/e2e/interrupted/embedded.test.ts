/** Interrupts every account flow on SQLite and the simulated Cassandra. */

import { STORES } from '../../support/stores.ts';
import { describeInterruptedFlows } from './suite.ts';

for (const { name, open } of STORES) describeInterruptedFlows(name, open, { isSql: name === 'SQLite' });

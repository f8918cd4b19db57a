/** Runs the operator's account commands on SQLite and simulated Cassandra. */

import { STORES } from '../../../support/stores.ts';
import { describeOperatorCommands } from '../../storage/operator-conformance.ts';

for (const { name, open } of STORES) describeOperatorCommands(name, open);

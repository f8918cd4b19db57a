/** Runs the cases with two storage nodes on SQLite and simulated Cassandra. */

import { describe } from '@jest/globals';
import { EMPTY_STORES } from '../../../support/stores.ts';
import { twoNodeCases } from './two-nodes-cases.ts';

describe.each(EMPTY_STORES)('%s', (_name, open) => twoNodeCases(open));

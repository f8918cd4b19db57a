/** Runs the store-level conformance suites on SQLite. */

import { openEmbeddedBacking } from '../../../support/store-fixture.ts';
import { describeMailOperations } from '../mail-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';
import { describePruning } from './pruning-conformance.ts';
import { openTemporary } from './temporary.ts';

describeAccountOperations('SQLite', openTemporary);
describeTokenOperations('SQLite', openTemporary);
describeLimitsAndEvents('SQLite', openTemporary);
describeMailOperations('SQLite', openTemporary);
describePruning('SQLite', openEmbeddedBacking);

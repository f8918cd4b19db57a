/** Runs the store-level conformance suites on SQLite. */

import { describeMailOperations } from '../mail-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';
import { openTemporary } from './temporary.ts';

describeAccountOperations('SQLite', openTemporary);
describeTokenOperations('SQLite', openTemporary);
describeLimitsAndEvents('SQLite', openTemporary);
describeMailOperations('SQLite', openTemporary);

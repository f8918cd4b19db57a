/** Runs the store-level conformance suites on SQLite. */

import { describeMailSteps } from '../mail-conformance.ts';
import { describeAccountSteps } from '../store-conformance.ts';
import { describeOtherSteps, describeTokenSteps } from '../token-conformance.ts';
import { openTemporary } from './temporary.ts';

describeAccountSteps('SQLite', openTemporary);
describeTokenSteps('SQLite', openTemporary);
describeOtherSteps('SQLite', openTemporary);
describeMailSteps('SQLite', openTemporary);

/** Runs the race scenarios of `npm run prove` at a small scale. */

import { SCENARIOS } from '../../tools/prove/rows/all.ts';
import { describeScenarios, RACE_SCENARIOS } from './row-cases.ts';

describeScenarios([SCENARIOS.filter(({ name }) => RACE_SCENARIOS.includes(name))]);

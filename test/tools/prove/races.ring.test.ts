/** Runs the race scenarios of `npm run prove` at a small scale. */

import { SCENARIOS } from '../../../tools/prove/scenarios/all.ts';
import { describeScenarios, RACE_SCENARIOS } from './scenario-cases.ts';

describeScenarios([SCENARIOS.filter(({ name }) => RACE_SCENARIOS.includes(name))]);

/** Runs the scenarios of `npm run prove` at a small scale, except the races and the long ones. */

import { SCENARIOS } from '../../../tools/prove/scenarios/all.ts';
import { describeScenarios, RACE_SCENARIOS } from './scenario-cases.ts';

describeScenarios(
  SCENARIOS.filter(({ name, isLong }) => !isLong && !RACE_SCENARIOS.includes(name)).map((row) => [row]),
);

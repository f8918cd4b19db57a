/** Runs the scenarios of `npm run prove` at a small scale, except the races and the long ones. */

import { ROWS } from '../../tools/prove/rows/all.ts';
import { describeRows, RACE_ROWS } from './row-cases.ts';

describeRows(ROWS.filter(({ name, isLong }) => !isLong && !RACE_ROWS.includes(name)).map((row) => [row]));

/** Runs the race scenarios of `npm run prove` at a small scale. */

import { ROWS } from '../../tools/prove/rows/all.ts';
import { describeRows, RACE_ROWS } from './row-cases.ts';

describeRows([ROWS.filter(({ name }) => RACE_ROWS.includes(name))]);

/** The health of a box with local accounts after damage. Needs root. Each mode has a file, so that both run at once. */

import { describeDamage } from './cases.ts';

describeDamage('local');

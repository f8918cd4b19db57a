/** The health of a box with external accounts after damage. Needs root. Each mode has a file, so that both run at once. */

import { describeDamage } from './cases.ts';

describeDamage('external');

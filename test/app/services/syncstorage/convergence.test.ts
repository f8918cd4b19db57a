/** Simulated devices converge on SQLite. */

import { afterAll, jest } from '@jest/globals';
import { convergenceCases } from './support/convergence-cases.ts';
import { ALL_CHOICES, dataTypeCases } from './support/data-type-cases.ts';
import { steppedWaitClock } from './support/stepped-device.ts';
import { openStorageService, START } from './support/storage-service.ts';

jest.setTimeout(600_000);

const clock = { ms: START };
const service = openStorageService({ clock, waitClock: steppedWaitClock(clock) });
afterAll(() => service.close());

convergenceCases(() => [service]);
dataTypeCases(() => [service], ALL_CHOICES);

/** Simulated devices converge on SQLite. */

import { afterAll, jest } from '@jest/globals';
import { convergenceCases } from './support/convergence-cases.ts';
import { openStorageService } from './support/storage-service.ts';

jest.setTimeout(600_000);

const service = openStorageService();
afterAll(() => service.close());

convergenceCases(() => [service]);

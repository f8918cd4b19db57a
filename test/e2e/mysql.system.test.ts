/** Runs the released clients and a real Firefox against boxes on MySQL. */

import { describe, jest } from '@jest/globals';
import { useBoxParameters } from '../../tools/rigs/box.ts';

useBoxParameters(['--store', 'mysql']);

describe.each([
  './clients/accounts-client.system.test.ts',
  './clients/fxa-js-client.system.test.ts',
  './clients/log-secrets.system.test.ts',
  './firefox/journey.system.test.ts',
])('%s', (file) => void jest.requireActual(file));

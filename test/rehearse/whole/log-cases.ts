/** Log lines of every machine reach the search. */

import { expect, test } from '@jest/globals';
import { until } from '../../support/until.ts';
import type { WholeRehearsal } from './rehearsal.ts';

/** What writes into files, on machines of every role. A role alone would be found by the lines of its machine's journal. */
const SERVICES = ['dbwriter', 'keysigner', 'log-router', 'mail-sink', 'ring-node', 'tokenserver', 'webhead'];
const SEARCH_MS_MAX = 180_000;

export function logCases(rehearsal: () => WholeRehearsal): void {
  test(
    'a line of each role is found in the search, by the command of the runbook',
    async () => {
      const find = [process.execPath, 'tools/picl-idp.cjs', 'logs', 'find', 'loadtest'];
      let missing = SERVICES;
      const areFound = async () => {
        const words = (await rehearsal().exec('operator', ...find, '--count', 'service')).stdout.split(/\s+/);
        missing = SERVICES.filter((service) => !words.includes(service));
        return missing.length === 0;
      };
      await until('all lines', areFound, { msMax: SEARCH_MS_MAX, everyMs: 2000 }).catch(() => undefined);
      expect(missing).toEqual([]);
      const ofCassandra = await rehearsal().exec(
        'operator',
        ...find,
        '--role',
        'ring-node',
        '--text',
        'Startup complete',
      );
      expect(ofCassandra.stdout).toContain('CassandraDaemon');
    },
    SEARCH_MS_MAX + 30_000,
  );
}

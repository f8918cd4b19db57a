/** Tests that `--store cassandra` fails early when the box cannot run Cassandra. */

import { describe, expect, test } from '@jest/globals';
import { runStart } from '../../../tools/rigs/box.ts';

const TEST_TIMEOUT_MS = 60_000;

describe('npm start -- --store cassandra', () => {
  test(
    'reports missing prerequisites and starts nothing',
    async () => {
      const { code, out, err } = await runStart(['--store', 'cassandra'], { PATH: '/nowhere' });
      expect([code, out]).toEqual([1, '']);
      expect(err).toMatch(/^--store cassandra has missing prerequisites: java 11 or 17 \(Debian: /);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'is rejected in production',
    async () => {
      const { code, out, err } = await runStart(['--production', '--store', 'cassandra', '--cassandra-jars', '/jars']);
      expect([code, out]).toEqual([64, '']);
      expect(err).toContain('--store: got "cassandra", allowed: sqlite or mysql in production');
    },
    TEST_TIMEOUT_MS,
  );
});

/** Interrupts `picl-idp ring roll` while a real node is down, and resumes it. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';

const MS_MAX = 600_000;
const INTERRUPTED = 130;

describeRing('a rolling restart', () => {
  let ring: TestCluster;
  beforeAll(async () => {
    ring = await useTestCluster();
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(() => ring?.close());

  /** @param until sends SIGINT when an output line starts with this text. */
  async function roll(parameters: readonly string[], until?: string) {
    const program = ['cli/picl-idp.ts', 'ring', 'roll'];
    const child = spawn(process.execPath, [...program, '--ring', ring.file, '--yes', ...parameters]);
    const ended = once(child, 'exit');
    const lines: string[] = [];
    for await (const line of createInterface({ input: child.stdout })) {
      lines.push(line);
      if (until !== undefined && line.startsWith(until)) child.kill('SIGINT');
    }
    const [code] = await ended;
    return { code, lines };
  }

  test(
    'resumes by waiting for the restarting node, without restarting it again',
    async () => {
      const since = new Date().toISOString();
      const processOf = async (name: string) => (await ring.status()).nodes.find((one) => one.name === name)?.pid;
      const before = await processOf('ring-1');
      expect(await roll(['--node', 'ring-1'], 'ring-1: waiting:')).toMatchObject({ code: INTERRUPTED });
      const between = await processOf('ring-1');
      expect(between).not.toBe(before);
      const { code, lines } = await roll(['--node', 'ring-4', '--started-before', since]);
      expect({ code, last: lines.at(-1) }).toEqual({ code: 0, last: expect.stringMatching(/: restarted ring-4$/) });
      expect(await processOf('ring-1')).toBe(between);
    },
    MS_MAX,
  );
});

/** Test cases for `ring cql`, `ring status` and `ring roll` on a two-node cluster. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from '@jest/globals';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const MS_MAX = 60_000;
const PROGRAM = ['cli/picl-idp.ts'];

export function ringCases(theRing: () => TestCluster): void {
  const ring = (...parameters: readonly string[]) => {
    const [command = '', ...options] = parameters;
    return piclIdp(['ring', command, '--ring', theRing().file, ...options]);
  };
  const startTimes = async () => {
    const { nodes } = JSON.parse((await ring('status', '--json')).stdout);
    return nodes.map(({ overview }: { overview: { startedAt: number } }) => overview.startedAt);
  };

  describe('ring cql', () => {
    test(
      'runs piped statements until the first error',
      async () => {
        const { code, stdout, stderr } = await piped(theRing(), [
          "CREATE ROLE carol WITH PASSWORD = 'a;''b';",
          'SELECT role, can_login\n  FROM system_auth.roles WHERE role IN (',
          "    'carol');",
          'DROP ROLE carol;',
          'SELECT nothing FROM nowhere.at_all;',
          'DROP ROLE operator;',
        ]);
        expect({ code, stderr }).toEqual({ code: 1, stderr: 'keyspace nowhere does not exist\n' });
        expect(stdout).toBe('role   can_login\n-----  ---------\ncarol  false\n(1 row)\n');
      },
      MS_MAX,
    );

    test(
      'prints one JSON line per row',
      async () => {
        const statement =
          "SELECT keyspace_name, durable_writes FROM system_schema.keyspaces WHERE keyspace_name = 'picl'";
        const { stdout } = await ring('cql', '--json', '--execute', statement);
        expect(stdout).toBe('{"keyspace_name":"picl","durable_writes":true}\n');
      },
      MS_MAX,
    );
  });

  describe('ring status and ring roll', () => {
    test(
      'each node restarts once',
      async () => {
        const before = await startTimes();
        const { code, stdout, stderr } = await ring('roll', '--all', '--yes');
        expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
        expect(stdout).toMatch(/: restarted ring-1, ring-2\n$/);
        const after = await startTimes();
        expect(after.map((at: number, index: number) => at > before[index])).toEqual([true, true]);
        expect((await ring('status')).stdout).toMatch(/: 2 of 2 Cassandra nodes are healthy\n/);
      },
      CLUSTER_WAIT_TIMEOUT_MS,
    );

    test(
      'reports a node that is down, and refuses to restart the other',
      async () => {
        const [, second] = theRing().nodes;
        if (second === undefined) throw new RangeError('the ring has one node');
        await theRing().stop(second);
        const status = await ring('status');
        expect(status.code).toBe(1);
        expect(status.stdout).toMatch(/: 1 of 2 Cassandra nodes are healthy\n/);
        expect(status.stdout).toContain(
          'ring-2 is unhealthy: its process is not running: docs/runbook.md, Cassandra node is down; a new node is started by npx picl-idp cluster init --ring',
        );
        const { code, stderr } = await ring('roll', '--node', 'ring-1', '--yes');
        expect({ code, stderr }).toEqual({
          code: 1,
          stderr: expect.stringContaining(
            'picl-idp: cannot restart a node while another is unhealthy: ring-2: its process is not running; fix it',
          ),
        });
        await theRing().start(second);
        await theRing().waitUntilAllUp();
      },
      CLUSTER_WAIT_TIMEOUT_MS,
    );
  });
}

async function piped({ file }: TestCluster, lines: readonly string[]) {
  const child = spawn(process.execPath, [...PROGRAM, 'ring', 'cql', '--ring', file]);
  child.stdin.end(lines.map((line) => `${line}\n`).join(''));
  const [stdout, stderr, [code]] = await Promise.all([
    child.stdout.setEncoding('utf8').toArray(),
    child.stderr.setEncoding('utf8').toArray(),
    once(child, 'exit'),
  ]);
  return { code, stdout: stdout.join(''), stderr: stderr.join('') };
}

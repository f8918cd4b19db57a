/** Test cases for a cluster that was changed manually or does not match its plan. */

import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import type { ClusterPlan } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { initializeCluster } from '../../../../app/cassandra/admin/initialize-cluster.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import { type ClusterTarget, readAllLogins } from '../../../../cli/cassandra/cluster/target.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const MS_MAX = 240_000;
/** A node accepts a role's old password for two more seconds, and rejects another change for four. */
const PASSWORD_MS = 6000;

export function driftCases(theRing: () => TestCluster): void {
  const theTarget = () => ringFileTarget(theRing().file, { contact: undefined });

  describe('a manually changed cluster', () => {
    test(
      'doctor reports each difference with a fix, and finds none after init',
      async () => {
        const target = theTarget();
        await asOperator(target, [
          "CREATE ROLE cassandra WITH PASSWORD = 'cassandra' AND LOGIN = true AND SUPERUSER = true",
          "ALTER ROLE tokenserver WITH PASSWORD = 'another'",
          'GRANT CREATE ON KEYSPACE picl TO webhead',
          'REVOKE MODIFY ON KEYSPACE picl FROM dbwriter',
          'CREATE ROLE alice WITH SUPERUSER = true',
          'CREATE ROLE bob WITH LOGIN = true',
          'GRANT ALL PERMISSIONS ON ALL KEYSPACES TO bob',
        ]);
        await sleep(PASSWORD_MS);
        const sick = await doctor(theRing());
        expect(sick.code).toBe(1);
        const remedy = `npx picl-idp cluster init --ring ${theRing().file}`;
        expect(sick.faults).toEqual([
          { subject: 'ring role dbwriter', verdict: 'fault', detail: 'lacks MODIFY on <keyspace picl>', remedy },
          {
            subject: 'ring role webhead',
            verdict: 'fault',
            detail: 'has excess permissions: CREATE on <keyspace picl>',
            remedy,
          },
          {
            subject: 'ring role tokenserver',
            verdict: 'fault',
            detail: 'Cassandra rejected the password in the secret of role tokenserver',
            remedy,
          },
          {
            subject: 'ring role cassandra',
            verdict: 'fault',
            detail: 'still exists, and its default password is public',
            remedy,
          },
          ...['alice', 'bob'].map((role) => ({
            subject: 'other ring roles',
            verdict: 'fault',
            detail: `unexpected role ${role}`,
            remedy: `if it is not intended, run in picl-idp ring cql: DROP ROLE "${role}"`,
          })),
        ]);
        const { code, stdout } = await piclIdp(['cluster', 'init', '--ring', theRing().file]);
        expect(code).toBe(0);
        const done = stdout.split('\n').filter((line) => line.endsWith(': done'));
        expect(done).toEqual([
          'drop the default superuser: done',
          'set up role tokenserver: done',
          'grant permissions: done',
        ]);
        expect(stdout.trimEnd().split('\n').slice(-2)).toEqual([
          '  WARNING: role alice is not planned; if it is not intended, run in picl-idp ring cql: DROP ROLE "alice"',
          '  WARNING: role bob is not planned; if it is not intended, run in picl-idp ring cql: DROP ROLE "bob"',
        ]);
        await asOperator(target, ['DROP ROLE "alice"', 'DROP ROLE "bob"']);
        expect(await doctor(theRing())).toEqual({ code: 0, faults: [] });
      },
      MS_MAX,
    );
  });

  describe('init on a cluster that does not match the plan', () => {
    const plan = () => theTarget().plan;

    test(
      'rejects an additional data center before starting its node',
      async () => {
        const witness = {
          name: 'ring-9',
          dataCentre: 'us-east-2',
          rack: 'a',
          address: '198.18.99.9',
          cqlPort: 9042,
          seed: false,
        };
        const dataCentre = { name: 'us-east-2', holds: 'claims', replicationFactor: 1 } as const;
        const { dataCentres, nodes } = plan();
        const outcome = await tryInit(theTarget(), {
          ...plan(),
          dataCentres: [...dataCentres, dataCentre],
          nodes: [...nodes, witness],
        });
        expect(outcome).toEqual({
          raised: [],
          message:
            'keyspace picl_claims has replicas us-east-1: 1, us-west-2: 1, expected us-east-1: 1, us-east-2: 1, us-west-2: 1: init does not change the replication of a cluster that has data: run picl-idp ring add, or configure the actual replication',
        });
      },
      MS_MAX,
    );

    test(
      'rejects a node in the wrong rack',
      async () => {
        const nodes = plan().nodes.map((node) => ({ ...node, rack: 'elsewhere' }));
        const [{ name, address, rack } = { name: '', address: '', rack: '' }] = plan().nodes;
        expect((await tryInit(theTarget(), { ...plan(), nodes })).message).toBe(
          `${name} at ${address} is in data center us-east-1, rack ${rack}, expected data center us-east-1, rack elsewhere: a node cannot move: configure its actual location`,
        );
      },
      MS_MAX,
    );

    test(
      'rejects an unplanned node',
      async () => {
        const [first] = plan().nodes;
        const nodes = first === undefined ? [] : [first];
        expect((await tryInit(theTarget(), { ...plan(), nodes })).message).toMatch(
          /^the cluster has an unplanned node at [\d.]+: add it to the configuration, or remove it with nodetool decommission$/,
        );
      },
      MS_MAX,
    );

    test(
      'reports a wrong operator password if the default superuser is gone',
      async () => {
        const target = theTarget();
        const other: ClusterTarget = {
          ...target,
          login: async (role) => ({ ...(await target.login(role)), password: 'another' }),
        };
        // A fast clock shortens the wait for the default superuser.
        let now = 0;
        const clock = {
          now: () => now,
          sleep: async () => {
            now += 60_000;
          },
        };
        const { message } = await tryInit(other, plan(), clock);
        expect(message).toMatch(
          /^verify the cluster topology: timed out after 180 s: Cassandra rejected the password in the secret of role operator, and the default role cassandra cannot log in either: change the role's password or the secret/,
        );
      },
      MS_MAX,
    );
  });
}

/** @returns the started nodes and the outcome. */
async function tryInit(
  target: ClusterTarget,
  plan: ClusterPlan,
  clock = { now: Date.now, sleep: (ms: number) => sleep(ms) as Promise<unknown> },
): Promise<{ raised: readonly string[]; message: string }> {
  const hosts = target.openHosts();
  const raised: string[] = [];
  try {
    await initializeCluster({
      plan,
      hosts: {
        ...hosts,
        startInstance: async ({ name }) => {
          raised.push(name);
        },
      },
      contact: target.contact,
      logins: await readAllLogins(target),
      atOnce: 1,
      ownerName: 'test',
      open: openCqlSession,
      clock,
      onProgress: () => undefined,
    });
    return { raised, message: 'done' };
  } catch (error) {
    return { raised, message: (error as Error).message };
  } finally {
    await hosts.close();
  }
}

async function asOperator(target: ClusterTarget, statements: readonly string[]): Promise<void> {
  const session = await openCqlSession(target.contact, await target.login('operator'));
  for (const statement of statements) await session.change(statement);
  await session.close();
}

async function doctor({ file }: TestCluster) {
  const { code, stdout } = await piclIdp(['doctor', '--ring', file, '--json']);
  const { findings } = JSON.parse(stdout);
  return { code, faults: findings.filter(({ verdict }: { verdict: string }) => verdict !== 'ok') };
}

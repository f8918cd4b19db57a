/** Test cases that crash `cluster init` at every step and resume it. */

import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import { type OpenCqlSession, openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import {
  type InitializeOptions,
  initializeCluster,
  type StepProgress,
} from '../../../../app/cassandra/admin/initialize-cluster.ts';
import { MIGRATIONS, migrationTitle } from '../../../../app/storage/cassandra/migrations/list.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import { readAllLogins } from '../../../../cli/cassandra/cluster/target.ts';
import { checkCassandra } from '../../../../cli/doctor/cassandra.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const RUNS_MAX = 40;
/**
 * A repeated action would exceed this count: node starts, system keyspace changes, five role statements, two keyspaces
 * and eight grants.
 */
const DEEDS = 2 + 2 + 2 + 5 + 2 + 8;

/** All steps, in order. */
const STEPS = [
  'replication as planned, if the ring is there',
  'raise ring-1',
  'raise ring-2',
  'data centres and racks as planned, one schema',
  'logins in every data centre',
  'system_distributed and system_traces in every data centre',
  'role operator',
  'default superuser gone',
  'role dbwriter',
  'role webhead',
  'role tokenserver',
  'keyspaces picl and picl_claims',
  'migrations',
  'rights of roles',
  'logins on every ring node',
];

export function initCases(theRing: () => TestCluster): void {
  describe('cluster init', () => {
    test(
      'completes without repeating work if it crashes after the first action of each step',
      async () => {
        const target = ringFileTarget(theRing().file, { contact: undefined });
        const logins = await readAllLogins(target);
        const fate = createFate();
        const seen: StepProgress[][] = [];
        let isMade = false;
        for (let run = 0; run < RUNS_MAX && !isMade; run += 1) {
          const progress: StepProgress[] = [];
          const hosts = target.openHosts();
          isMade = await initializeCluster({
            ...mortal({ hosts, open: openCqlSession }, fate),
            plan: target.plan,
            contact: target.contact,
            logins,
            atOnce: 1,
            ownerName: `run ${run}`,
            clock: { now: Date.now, sleep },
            onProgress: (event) => {
              if (event.state === 'begun') fate.begin(event.step);
              progress.push(event);
            },
          }).then(
            () => true,
            (error: Error) => {
              if (error.message !== DEATH) throw error;
              return false;
            },
          );
          await hosts.close();
          seen.push(progress);
        }
        expect(isMade).toBe(true);
        expect(fate.deeds).toHaveLength(DEEDS);
        expect(fate.deeds).toEqual([...new Set(fate.deeds)]);
        expect(seen.length).toBeGreaterThan(11);
        expect(
          seen
            .at(-1)
            ?.filter(({ state }) => state !== 'waiting' && state !== 'begun')
            .map(({ step }) => step),
        ).toEqual(STEPS);
        expect(new Set((await checkCassandra(target)).map(({ verdict }) => verdict))).toEqual(new Set(['ok']));
      },
      CLUSTER_WAIT_TIMEOUT_MS,
    );

    test(
      'changes nothing on an initialized cluster, and reports each step as already done',
      async () => {
        const { code, stdout, stderr } = await piclIdp(['cluster', 'init', '--ring', theRing().file, '--json']);
        expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
        const lines = stdout
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line));
        expect(lines).toEqual([
          ...STEPS.map((step) => ({ step, state: 'already' })),
          {
            ring: theRing().description.clusterName,
            nodes: 2,
            replication: { picl: { 'us-east-1': 1, 'us-west-2': 1 }, picl_claims: { 'us-east-1': 1, 'us-west-2': 1 } },
            schema: MIGRATIONS.map(migrationTitle),
            otherRoles: [],
          },
        ]);
      },
      CLUSTER_WAIT_TIMEOUT_MS,
    );
  });
}

const DEATH = 'the run dies here';

interface Fate {
  /** The actions of all runs. */
  readonly deeds: string[];
  begin(step: string): void;
  /** @throws Error if the run should crash after this action. */
  did(action: string): void;
}

function createFate(): Fate {
  const died = new Set<string>();
  const deeds: string[] = [];
  let step = '';
  return {
    deeds,
    begin: (name) => {
      step = name;
    },
    did: (action) => {
      deeds.push(action);
      if (died.has(step)) return;
      died.add(step);
      throw new Error(DEATH);
    },
  };
}

/** Crashes a run after a node start or a statement. Migration crashes are tested elsewhere. */
function mortal(
  { hosts, open }: { hosts: ClusterHosts; open: OpenCqlSession },
  fate: Fate,
): Pick<InitializeOptions, 'hosts' | 'open'> {
  return {
    hosts: {
      ...hosts,
      startInstance: async (node) => {
        await hosts.startInstance(node);
        // The next run harmlessly starts a node again if it has not joined yet, and waits for it.
        const action = `raise ${node.name}`;
        if (!fate.deeds.includes(action)) fate.did(action);
      },
    },
    open: async (contact, login) => {
      const session = await open(contact, login);
      return {
        ...session,
        change: async (cql) => {
          await session.change(cql);
          if (!/^(?:CREATE|ALTER) TABLE/.test(cql)) fate.did(cql);
        },
      };
    },
  };
}

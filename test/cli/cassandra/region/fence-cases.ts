/** Test cases for `picl-idp region fence` and `unfence`. */

import { afterAll, describe, expect, test } from '@jest/globals';
import { type CqlSession, openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import { type FenceOptions, fenceAndPrint } from '../../../../cli/cassandra/region/fence.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const MS_MAX = 60_000;
const WEST = 'us-west-2';
const EAST = 'us-east-1';

export function fenceCases(theRing: () => TestCluster): void {
  /** Runs the command in this process, replying to the prompt with `answer`. */
  const runFence = async (
    verb: 'fence' | 'unfence',
    region: string,
    { answer, ...options }: Partial<FenceOptions> & { answer?: string } = {},
  ) => {
    const lines: string[] = [];
    const output = { log: (line: string) => lines.push(line), error: () => undefined };
    await fenceAndPrint(
      { region, verb },
      { ring: theRing().file, json: false, yes: false, dryRun: false, ...options },
      { output, prompt: async () => answer },
    );
    return lines;
  };
  const withSession = async <Result>(work: (session: CqlSession) => Promise<Result>) => {
    const { contact, login } = ringFileTarget(theRing().file, { contact: undefined });
    const session = await openCqlSession(contact, await login('operator'));
    return work(session).finally(() => session.close());
  };
  const rows = () =>
    withSession((session) => session.read("SELECT region, fenced, reason FROM picl.fences WHERE scope = 'all'"));
  /** Writes a fence row directly, like an operator in a partitioned region. */
  const fenceElsewhere = (region: string, { aheadMs }: { aheadMs: number }) =>
    withSession((session) =>
      session.write(
        "INSERT INTO picl.fences (scope, region, fenced, at, reason) VALUES ('all', ?, true, ?, '') USING TIMESTAMP ?",
        [region, Date.now(), (Date.now() + aheadMs) * 1000],
      ),
    );
  const secondNode = () => {
    const [, node] = theRing().nodes;
    if (node === undefined) throw new Error('the ring has two nodes');
    return node;
  };

  describe('a fence', () => {
    afterAll(() => theRing().start(secondNode()));

    test(
      'prints its effects, and requires confirmation',
      async () => {
        const { code, stdout, stderr } = await piclIdp(['region', 'fence', WEST, '--ring', theRing().file]);
        expect({ code, stderr }).toEqual({
          code: 1,
          stderr: `picl-idp: ${WEST} was not changed: there is no terminal to confirm on; pass --yes\n`,
        });
        expect(stdout).toBe(
          `${[
            `Effects of fencing ${WEST} of ${theRing().description.clusterName}:`,
            `- Within 5 s, services in ${EAST} stop checking ${WEST} before they reject a request. No deployment is needed.`,
            `- Writes that ${WEST} had not replicated are missing in ${EAST} until it returns. Requests that need them are rejected instead of getting 503.`,
            `- Services that still run in ${WEST} return 503 to every request once they read the fence.`,
            `- Sign-up, verification, passwords and deletion need a global quorum: they return 503 until ${WEST} is back, with or without a fence (replicas left: 1, needed: 2).`,
            '- The fence does not move traffic. Health checks and DNS do that.',
          ].join('\n')}\n`,
        );
        await expect(runFence('fence', WEST, { answer: EAST })).rejects.toThrow(
          `${WEST} was not changed: got "${EAST}"`,
        );
        expect((await runFence('fence', WEST, { dryRun: true })).at(-1)).toBe(
          `${WEST} would be fenced; nothing was changed.`,
        );
        expect(await rows()).toEqual([]);
      },
      MS_MAX,
    );

    test(
      'is rejected for a non-serving region, or when connected to the region itself',
      async () => {
        await expect(runFence('fence', 'us-east-2')).rejects.toThrow(
          `region: got "us-east-2", allowed: ${EAST}, ${WEST} (the serving regions)`,
        );
        const { address: host, cqlPort: port } = secondNode();
        await expect(runFence('fence', WEST, { contact: { host, port } })).rejects.toThrow(
          `connected to a Cassandra node in ${WEST}: use --contact HOST:PORT to connect to a region that keeps serving`,
        );
        await expect(runFence('fence', WEST, { reason: 'x'.repeat(201) })).rejects.toThrow(
          '--reason: got 201 characters, allowed: at most 200',
        );
      },
      MS_MAX,
    );

    test(
      'is idempotent, and cannot be lifted while the region is down',
      async () => {
        await theRing().kill(secondNode());
        const lines = await runFence('fence', WEST, { answer: WEST, reason: 'flooded' });
        expect(lines.slice(6)).toEqual([
          expect.stringMatching(/^us-west-2 is fenced, since 20[\d:.TZ-]+: flooded$/),
          `To recover once ${WEST} is available again:`,
          `1. start all Cassandra nodes in ${WEST} (check with npx picl-idp doctor);`,
          '2. repair each of them if they were down for more than 3 h (npx picl-idp ring repair);',
          `3. npx picl-idp region unfence ${WEST} --ring ${theRing().file};`,
          '4. restore traffic ("Fail back" in docs/runbook.md).',
        ]);
        expect(await rows()).toEqual([{ region: WEST, fenced: true, reason: 'flooded' }]);
        expect((await runFence('fence', WEST))[0]).toMatch(/^us-west-2 is fenced already, since .*: flooded$/);
        await expect(runFence('unfence', WEST, { yes: true })).rejects.toThrow(
          /^us-west-2 is still down: no heartbeat from ring-2 at [\d.]+: start and repair its nodes first$/,
        );
        await theRing().start(secondNode());
        await theRing().waitUntilAllUp();
      },
      CLUSTER_WAIT_TIMEOUT_MS,
    );

    test(
      'is rejected for the last serving region',
      async () => {
        await expect(runFence('fence', EAST, { yes: true })).rejects.toThrow(
          `${WEST} is fenced: unfence it first, because one region must keep serving`,
        );
      },
      MS_MAX,
    );

    test(
      'can be lifted even if it was written with a fast clock',
      async () => {
        await fenceElsewhere(WEST, { aheadMs: 600_000 });
        const lines = await runFence('unfence', WEST, { yes: true });
        expect(lines[0]).toBe(`Effects of unfencing ${WEST} of ${theRing().description.clusterName}:`);
        expect(lines.at(-1)).toBe(`Next: restore traffic to ${WEST} ("Fail back" in docs/runbook.md).`);
        expect(await rows()).toEqual([{ region: WEST, fenced: false, reason: '' }]);
        const json = await runFence('unfence', WEST, { json: true });
        expect(JSON.parse(json.join(''))).toMatchObject({ region: WEST, outcome: 'already', fenced: false });
      },
      MS_MAX,
    );

    test(
      'is inactive if the other region was fenced first, and both are lifted together',
      async () => {
        await runFence('fence', WEST, { yes: true });
        await fenceElsewhere(EAST, { aheadMs: 0 });
        expect(await runFence('unfence', EAST, { yes: true })).toEqual([
          `${EAST} is not fenced.`,
          expect.stringMatching(/^Next: /),
        ]);
        await expect(runFence('fence', EAST, { yes: true })).rejects.toThrow(`${WEST} is fenced: unfence it first`);
        await runFence('unfence', WEST, { yes: true });
        expect(await rows()).toEqual([
          { region: EAST, fenced: false, reason: '' },
          { region: WEST, fenced: false, reason: '' },
        ]);
      },
      MS_MAX,
    );

    test(
      'on a removed region does not prevent fencing another',
      async () => {
        await fenceElsewhere('eu-west-1', { aheadMs: 0 });
        const json = await runFence('fence', WEST, { yes: true, json: true });
        expect(JSON.parse(json.join(''))).toMatchObject({ region: WEST, outcome: 'done', fenced: true });
        await runFence('unfence', WEST, { yes: true });
      },
      MS_MAX,
    );
  });
}

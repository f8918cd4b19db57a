/** Tests that services start without Cassandra, respond with 503, and log the cause and the fix. */

import type { ChildProcess } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { tempDir } from '../../support/temp-dir.ts';
import {
  CLOSED_PORT,
  prepareWithoutCassandra,
  startWithoutCassandra,
  UNREACHABLE_NODES,
} from '../../support/without-cassandra.ts';

const START_MS = 120_000;
const REASON = `no Cassandra node responds in us-east-1: ${UNREACHABLE_NODES.map((node) => `${node} down (connect ECONNREFUSED ${node}:${CLOSED_PORT})`).join(', ')}`;
const REMEDY =
  'start Cassandra; if it is running, check CASSANDRA_CONTACT_POINTS and CASSANDRA_PORT, and that the nodes are reachable from this host';

const folder = tempDir();
const children: ChildProcess[] = [];
beforeAll(async () => {
  await prepareWithoutCassandra(folder);
});
afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
});

test.each([['dbwriter'], ['webhead']] as const)(
  'a %s without its store stays up, fails its heartbeat and logs the cause once',
  async (role) => {
    const { child, url: listening } = startWithoutCassandra(role, folder);
    children.push(child);
    let printed = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => {
        printed += text;
      });
    const exit = new Promise<number | null>((resolve) => child.once('close', resolve));
    const url = await listening;
    const statuses = [];
    for (const probe of ['__lbheartbeat__', '__heartbeat__', '__heartbeat__', '__lbheartbeat__', '__version__'])
      statuses.push((await fetch(`${url}/${probe}`)).status);
    expect(statuses).toEqual([200, 503, 503, 200, 200]);
    // Wait out the backoff, so that the next request triggers another attempt.
    await new Promise((resolve) => setTimeout(resolve, 1100));
    const heartbeat = await fetch(`${url}/__heartbeat__`);
    expect(heartbeat.status).toBe(503);
    // The webhead has no keysigner here either, and reports whichever failure comes first.
    if (role === 'dbwriter')
      expect(await heartbeat.json()).toEqual({
        reason: 'no Cassandra node responds: see the log, and picl-idp doctor',
      });
    expect(child.exitCode).toBeNull();
    child.kill('SIGTERM');
    expect(await exit).toBe(0);
    const logged = printed.split('\n').filter((line) => line.includes(REASON));
    expect(logged).toHaveLength(1);
    expect(JSON.parse(logged[0] ?? '{}')).toMatchObject({
      msg: 'the store cannot be opened',
      err: { message: expect.stringContaining(`${REASON}: ${REMEDY}`) },
    });
    expect(printed).not.toContain('not-in-any-log');
  },
  START_MS,
);

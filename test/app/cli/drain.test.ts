/** Tests the page sizes, pace and retries of a drain. */

import { expect, test } from '@jest/globals';
import { moveUsers } from '../../../app/cli/assignments/drain.ts';
import type { NodeWriter } from '../../../app/dbwriter-protocol/table.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';

type Page = Awaited<ReturnType<NodeWriter['unassignNode']>>;
const UNAVAILABLE = new StoreUnavailable('503');

/** @param responses are followed by empty last pages. */
function drain(...responses: (Partial<Page> | Error)[]) {
  const calls: string[] = [];
  const unassignNode: NodeWriter['unassignNode'] = async ({ after = 'start', usersMax }) => {
    calls.push(`${usersMax} from ${after}`);
    const response = responses.shift();
    if (response instanceof Error) throw response;
    return { unassigned: 0, ...response } as Page;
  };
  const sleep = async (ms: number) => calls.push(`sleep ${ms}`);
  const options = {
    service: 'sync-1.5',
    node: 'https://node.test',
    perSecond: 2,
    printProgress: () => undefined,
    sleep,
  };
  return { calls, moved: moveUsers({ unassignNode }, options) };
}

test('a resumed drain skips moved users in large pages, and keeps its pace', async () => {
  const { calls, moved } = drain({ next: 'a' }, { unassigned: 4, next: 'b' });
  expect(await moved).toBe(4);
  expect(calls).toEqual(['2 from start', '50 from a', 'sleep 2000', '2 from b', '50 from start']);
});

test('a failed page is retried at the same cursor', async () => {
  const { calls, moved } = drain({ next: 'a' }, UNAVAILABLE);
  await moved;
  expect(calls).toEqual(['2 from start', '50 from a', 'sleep 5000', '50 from a']);
});

test('a drain gives up after 12 retries, or at once on an unexpected error', async () => {
  await expect(drain(...Array(12).fill(UNAVAILABLE)).moved).resolves.toBe(0);
  await expect(drain(...Array(13).fill(UNAVAILABLE)).moved).rejects.toBe(UNAVAILABLE);
  await expect(drain(new TypeError('bug')).moved).rejects.toThrow('bug');
});

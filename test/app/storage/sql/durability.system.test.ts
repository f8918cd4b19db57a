/** Kills a writing process 20 times with SIGKILL, and checks that no acknowledged write is lost. Takes about 5 s. */

import { expect, test } from '@jest/globals';
import { liveSession } from '../../../../app/storage/live-tokens.ts';
import type { AccountReader, AccountStore } from '../../../../app/storage/ports.ts';
import { accountOf, CREATED_AT, passwordOf, REQUESTER, sessionOf } from '../records.ts';
import { runChild } from './children/run-child.ts';
import { openEmbedded, openEmbeddedReader, temporaryFile } from './temporary.ts';

const KILLS = 20;
const FIRST_OF_ROUND = 100_000;

/** Whether the account, new password and session for a number are all stored. */
async function isComplete(reader: AccountReader, number: number): Promise<boolean> {
  const { uid, normalizedEmail } = accountOf(number);
  const found = await reader.sessionWithAccount(sessionOf(number, accountOf(number)).storedId, REQUESTER);
  const live = liveSession(found, { now: CREATED_AT, maxIdleMs: 1000 });
  const account = await reader.accountByEmail(normalizedEmail, REQUESTER);
  return live?.account.uid === uid && account?.authSalt === passwordOf(number, CREATED_AT + 1).authSalt;
}

/** Checks that an account's stored changes match its events. */
async function expectMatchingEvents(store: AccountStore, number: number, emitted: ReadonlySet<string>): Promise<void> {
  const { uid } = accountOf(number);
  const account = await store.accountByUid(uid, REQUESTER);
  const stored = { verified: account !== undefined, reset: account?.generation === CREATED_AT + 1 };
  expect({ number, verified: emitted.has(`verified ${uid}`), reset: emitted.has(`reset ${uid}`) }).toEqual({
    number,
    ...stored,
  });
}

async function allEvents(store: AccountStore): Promise<Set<string>> {
  const emitted = new Set<string>();
  let cursor: string | undefined;
  for (;;) {
    const page = await store.eventsAfter(cursor, 1000);
    for (const { kind, uid } of page) emitted.add(`${kind} ${uid}`);
    if (page.length === 0) return emitted;
    cursor = page.at(-1)?.cursor;
  }
}

test('acknowledged writes survive every kill, for both a reader and the next writer', async () => {
  const { file, remove } = await temporaryFile();
  const acknowledged: number[] = [];
  for (let kill = 0; kill < KILLS; kill += 1) {
    const child = runChild('acknowledging-writer.ts', [file, String(kill * FIRST_OF_ROUND)]);
    // Vary the number of writes and the delay before each kill.
    await child.until('write', (lines) => lines.length > kill);
    await new Promise((resolve) => setTimeout(resolve, kill % 7));
    await child.kill();
    const fresh = child.lines.map(Number);
    expect(fresh).not.toContain(Number.NaN);
    acknowledged.push(...fresh);
    const reader = openEmbeddedReader(file);
    for (const number of fresh) expect(await isComplete(reader, number)).toBe(true);
    await reader.close();
  }
  const store = openEmbedded(file);
  for (const number of acknowledged) expect(await isComplete(store, number)).toBe(true);
  // An interrupted change must be stored together with its event, or not at all.
  const emitted = await allEvents(store);
  for (const number of acknowledged) await expectMatchingEvents(store, number + 1, emitted);
  await store.close();
  await remove();
}, 180_000);

/** Creates a release's data fixture: a box's data folder with test users, and each user's expected state. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAccountsClient } from '../../app/client/client.ts';
import { lastMailOf } from '../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../support/box.ts';
import { findPerson, openRefresh, type Person } from './people.ts';

const PEOPLE = 12;
/** Below the ephemeral port range, so it should be free whenever the fixture is used. */
const PORT = '29000';

/** @param archive the file to which the data folder is written. @returns the users in it */
export async function keepPeople(archive: string): Promise<readonly Person[]> {
  const parent = await mkdtemp(join(tmpdir(), 'picl-idp-kept-'));
  const box = await startBox({ dataFolder: join(parent, 'data'), parameters: ['--port', PORT] });
  const people: Person[] = [];
  try {
    for (let number = 0; number < PEOPLE; number += 1) people.push(await makePerson(box, number));
  } finally {
    await box.stop({ keepData: true });
  }
  execFileSync('tar', [
    '--sort=name',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '-C',
    parent,
    '-czf',
    archive,
    'data',
  ]);
  await rm(parent, { recursive: true });
  return people;
}

/** Creates a user. Every fourth user stays unverified. */
async function makePerson(box: TestBox, number: number): Promise<Person> {
  const client = createAccountsClient({ url: box.accountsUrl });
  const person = { email: `Kept.${number}@example.org`, password: `pässword ${number}` };
  const { uid, sessionToken: session } = await client.createAccount(person);
  if (number % 4 === 3) return { ...person, uid, verified: false };
  const { headers } = await lastMailOf(box.mailUrl, person.email);
  await client.verifyEmail({ uid, code: headers['x-verify-code'] ?? '' });
  await client.putDevice(session, { name: `Laptop ${number} – ünïcode`, type: 'desktop' });
  const refresh = await openRefresh(client, session, box);
  return findPerson(box, { ...person, uid, verified: true, session, refresh });
}

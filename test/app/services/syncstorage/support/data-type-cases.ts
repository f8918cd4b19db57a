/** Replays a user who finishes a first sync with some data types off, and later signs in on a new computer. */

import { expect, test } from '@jest/globals';
import { MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { ENGINES, OPTIONAL_ENGINES, SimulatedDesktop } from './simulated-devices.ts';
import type { ProtocolService, SendRequest } from './storage-service.ts';

type Instance = Pick<ProtocolService, 'user' | 'clock'>;
type Choice = readonly string[];

const ALL_ENGINES = [...ENGINES, ...OPTIONAL_ENGINES];
/** Forms have no checkbox, and follow that of history. */
const CHECKBOXES = ALL_ENGINES.filter((engine) => engine !== 'forms');
/** The engines that are on, for each state of the checkboxes. */
export const ALL_CHOICES: readonly Choice[] = Array.from({ length: 2 ** CHECKBOXES.length }, (_, bits) =>
  ALL_ENGINES.filter((engine) => (bits >> CHECKBOXES.indexOf(engine === 'forms' ? 'history' : engine)) & 1),
);
/** Leaves the lower uids to other tests on the same database. */
const FIRST_UID = 1_000_000;

const hasOnlyTabs = (choice: Choice) => choice.every((engine) => engine === 'tabs');

/** @param instances share one database and one clock. Requests go to each in turn. */
export function dataTypeCases(instances: () => readonly [Instance, ...Instance[]], choices: readonly Choice[]): void {
  let nextUid = FIRST_UID;
  let requestCount = 0;

  /** @param isDeclined whether Firefox has recorded the other types as declined, as the sign-up form does */
  async function moveToNewComputer(choice: Choice, isDeclined: boolean) {
    const all = instances();
    const uid = nextUid++;
    const open = (name: string, declined: Choice) => {
      const senders = all.map((instance) => instance.user(uid, { salt: name }));
      const send: SendRequest = (...request) => (senders[requestCount++ % senders.length] as SendRequest)(...request);
      return new SimulatedDesktop(name, send, declined);
    };
    const oldComputer = open('old', isDeclined ? ALL_ENGINES.filter((engine) => !choice.includes(engine)) : []);
    oldComputer.enabled = choice;
    const newComputer = open('new', []);
    const received = () => ALL_ENGINES.filter((engine) => newComputer.records.get(engine)?.has('old'));

    await oldComputer.sync();
    all[0].clock.ms += 2 * MINUTE_MS;
    await newComputer.sync();
    const receivedAtOnce = received();
    for (const computer of [oldComputer, oldComputer, newComputer]) await computer.sync();
    return { choice, receivedAtOnce, receivedLater: received(), enabled: [oldComputer.enabled, newComputer.enabled] };
  }

  test.each([
    { others: 'declined', isDeclined: true },
    { others: 'only unticked', isDeclined: false },
  ])('a new computer gets the chosen data types and no others, if those are $others', async ({ isDeclined }) => {
    for (const choice of choices.filter((each) => isDeclined || !hasOnlyTabs(each))) {
      const expected = { choice, receivedAtOnce: choice, receivedLater: choice, enabled: [choice, choice] };
      expect(await moveToNewComputer(choice, isDeclined)).toEqual(expected);
    }
  });

  test('if all types but tabs are only unticked, a new computer wipes the upload and turns on its own types', async () => {
    for (const choice of ALL_CHOICES.filter(hasOnlyTabs)) {
      const expected = { choice, receivedAtOnce: [], receivedLater: ENGINES, enabled: [ENGINES, ENGINES] };
      expect(await moveToNewComputer(choice, false)).toEqual(expected);
    }
  });
}

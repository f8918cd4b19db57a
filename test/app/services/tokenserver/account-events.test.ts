/** Tests how the token server handles messages from the account event queue. */

import { expect, test } from '@jest/globals';
import { createAccountEvents } from '../../../../app/services/tokenserver/account-events.ts';
import { SILENT } from '../../../support/store-fixture.ts';

const UID = 'a0a1a2a3a4a5a6a7a8a9aaabacadaeaf';
const EMAIL = `${UID}@accounts.example`;

async function applied(message: unknown, { bySns = true } = {}): Promise<unknown> {
  let received: unknown;
  const handle = createAccountEvents({
    writer: {
      applyAccountEvent: async (event) => {
        received = event;
        return { outcome: 'applied' };
      },
    },
    usersHost: 'accounts.example',
    log: SILENT,
  });
  const text = JSON.stringify(message);
  await handle(bySns ? JSON.stringify({ Type: 'Notification', Message: text }) : text);
  return received;
}

test.each([
  ['delete', { event: 'delete', uid: UID }, { kind: 'delete', email: EMAIL }],
  [
    'reset',
    { event: 'reset', uid: UID, generation: 5, more: 1 },
    { kind: 'password-set', email: EMAIL, generation: 5 },
  ],
  [
    'passwordChange',
    { event: 'passwordChange', uid: UID, generation: 6 },
    { kind: 'password-set', email: EMAIL, generation: 6 },
  ],
  [
    'an event with an address as its uid',
    { event: 'delete', uid: `${UID}@other.example` },
    { kind: 'delete', email: `${UID}@other.example` },
  ],
  [
    'an event with an issuer',
    { event: 'delete', uid: UID, iss: 'other.example' },
    { kind: 'delete', email: `${UID}@other.example` },
  ],
])('applies %s', async (_what, message, expected) => {
  expect(await applied(message)).toEqual(expected);
  expect(await applied(message, { bySns: false })).toEqual(expected);
});

test.each([
  ['an unrelated event', { event: 'login', uid: UID }],
  ['a reset without a generation', { event: 'reset', uid: UID }],
  ['an event without a uid', { event: 'delete' }],
  ['a list', []],
  ['nothing', null],
])('ignores a message with %s', async (_what, message) => expect(await applied(message)).toBeUndefined());

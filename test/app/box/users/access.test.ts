/** Tests what the admin page and the commands share: the operator's actions, and the report on who may sync. */

import { expect, test } from '@jest/globals';
import { sendAccountAction } from '../../../../app/box/users/account-actions.ts';
import { isAdmitted } from '../../../../app/box/users/sync-users.ts';

test.each([
  ['verify', 'operatorVerify'],
  ['reset-link', 'operatorResetLink'],
  ['sign-out', 'operatorSignOut'],
  ['lock', 'operatorLock'],
  ['unlock', 'operatorUnlock'],
  ['remove-second-factor', 'operatorRemoveSecondFactor'],
  ['delete', 'operatorDelete'],
] as const)('the action %s runs %s', async (action, command) => {
  const writer = { [command]: async (input: object) => input };
  expect(await sendAccountAction(writer as never, action, 'ana')).toEqual({ account: 'ana' });
});

test.each([
  ['open', false, false, true],
  ['open', true, true, false],
  ['closed', true, false, true],
  ['closed', true, true, false],
  ['closed', false, undefined, false],
  ['closed', true, undefined, null],
  [undefined, true, false, true],
  [undefined, false, false, null],
] as const)('with sign-up %s, allowed %s and retired %s, admitted is %s', (signUp, isAllowed, isRetired, expected) =>
  expect(isAdmitted({ signUp, isAllowed, isRetired })).toBe(expected),
);

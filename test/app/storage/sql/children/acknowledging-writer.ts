/** Child process that writes accounts until it is killed, and prints each number once its writes are acknowledged. */

// Arguments: the database file and the first number. A failed write prints the error's name. Used by
// durability.system.test.ts and disk-full.test.ts.

import { flushCompileCache } from 'node:module';
import { accountOf, CREATED_AT, eventOf, passwordOf, sessionOf } from '../../records.ts';
import { openEmbedded } from '../temporary.ts';

const [, , file = '', first = '0'] = process.argv;
const store = openEmbedded(file);
await store.ping();
// A killed process does not save its compile cache, so flush it now to speed up the next start.
flushCompileCache();
for (let number = Number(first); ; number += 1) {
  const account = accountOf(number);
  try {
    await store.createAccount(account, { replacesUid: undefined, events: [eventOf('verified', account)] });
    const password = passwordOf(number, CREATED_AT + 1);
    await store.setPassword(account, { seenGeneration: CREATED_AT, password, events: [eventOf('reset', account)] });
    await store.createSession(sessionOf(number, account, { generation: CREATED_AT + 1 }), { ...account, events: [] });
    process.stdout.write(`${number}\n`);
  } catch (error) {
    process.stdout.write(`${error instanceof Error ? error.name : 'unknown'}\n`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

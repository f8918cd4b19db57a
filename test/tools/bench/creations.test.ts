/** Tests that the `cassandra.create` baseline replays the statements that a dbwriter executes. */

import { expect, test } from '@jest/globals';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { createStatementRecorder } from '../../../tools/bench/cassandra/creations.ts';

const names = new Map(Object.entries(STATEMENTS).map(([name, cql]) => [cql as string, name]));

test('records the claim, directory entry, event, key fetch token and session with their consistency levels', async () => {
  const record = createStatementRecorder({ region: 'one', regions: ['one', 'two'] });
  // The first creation in each hour also writes a row for that hour.
  await record();
  const sequence = await record();
  const recorded = sequence
    .flat()
    .map(({ cql, consistency, serialConsistency }) => [names.get(cql), serialConsistency ?? consistency]);
  for (const statement of [
    ['readAccount', 'localQuorum'],
    ['writeEmailEntry', 'localQuorum'],
    ['createAccount', 'serial'],
    ['writeEvent', 'localQuorum'],
    ['createToken', 'localSerial'],
    ['writeSession', 'localQuorum'],
  ])
    expect(recorded).toContainEqual(statement);
  expect(recorded.filter(([name]) => name === 'createAccount')).toHaveLength(1);
});

test('two recordings share no email, account or token, so both can be applied', async () => {
  const record = createStatementRecorder({ region: 'one', regions: ['one', 'two'] });
  const keysOf = async () => {
    const statements = (await record()).flat().filter(({ serialConsistency }) => serialConsistency !== undefined);
    return statements.flatMap(({ parameters }) =>
      Object.values(parameters).filter((value) => /[0-9a-f]{16}/.test(String(value))),
    );
  };
  const first = await keysOf();
  const second = await keysOf();
  expect(first.length).toBeGreaterThan(3);
  expect(second.filter((value) => first.includes(value) && !/^0+/.test(String(value)))).toEqual([]);
});

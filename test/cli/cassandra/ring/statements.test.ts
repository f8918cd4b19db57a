/** Tests splitting text into CQL statements. */

import { expect, test } from '@jest/globals';
import { splitStatements } from '../../../../cli/cassandra/ring/cql/statements.ts';

test.each([
  ['two statements on one line', 'SELECT 1; SELECT 2;', ['SELECT 1', 'SELECT 2'], ''],
  ['a multi-line statement', 'SELECT *\n  FROM picl.fences\n;\n', ['SELECT *\n  FROM picl.fences'], ''],
  [
    'an incomplete statement',
    "SELECT 1; INSERT INTO a (b) VALUES ('x;",
    ['SELECT 1'],
    " INSERT INTO a (b) VALUES ('x;",
  ],
  ['an escaped quote', "ALTER ROLE a WITH PASSWORD = 'it''s;';", ["ALTER ROLE a WITH PASSWORD = 'it''s;'"], ''],
  ['a quoted identifier', 'DROP ROLE "a;b";', ['DROP ROLE "a;b"'], ''],
  ['a dollar-quoted string', 'SELECT $$ a;b $$;', ['SELECT $$ a;b $$'], ''],
  ['comments', '-- no;\nSELECT 1; // no;\n/* no;\n */ SELECT 2;', ['SELECT 1', 'SELECT 2'], ''],
  ['minus and division operators', 'SELECT 4-2 / 1;', ['SELECT 4-2 / 1'], ''],
  ['a batch', 'BEGIN BATCH UPDATE a; UPDATE b; APPLY BATCH;', ['BEGIN BATCH UPDATE a; UPDATE b; APPLY BATCH'], ''],
  ['nothing', ' ; \n;', [], ''],
])('%s', (_what, text, statements, rest) => {
  expect(splitStatements(text)).toEqual({ statements, rest });
});

test('a block comment continues across inputs', () => {
  const { rest } = splitStatements('/* SELECT 1;\n');
  expect(splitStatements(`${rest}SELECT 2; */ SELECT 3;`).statements).toEqual(['SELECT 3']);
});

/** Compares the check of Sync records with SQLite's `integrity_check`, on seeded damage. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { findCorruption, immutableUri } from '../../../../app/box/backup/contents/databases.ts';
import { findRecordsProblem, hasKnownIndexes } from '../../../../app/box/backup/contents/records-check.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { SEED } from '../../../support/seed.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const PAGE_BYTES = 4096;
const ROUNDS = 120;
const TREES = [
  'records',
  'recordsById',
  'recordsByTime',
  'recordsByRank',
  'recordsByEnd',
  'sqlite_autoindex_collections_1',
];

let file: string;
let intact: Buffer;
/** The offsets of each table's and index's pages. */
const pagesOf: Record<string, number[]> = {};

beforeAll(() => {
  file = join(tempDir(memoryTmpdir()), 'records.sqlite');
  {
    using database = openRecords(file);
    database.exec(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400)
      INSERT INTO collections (uid, name, modified) SELECT i, 'history', 1 FROM n;
      WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 899)
      INSERT INTO records SELECT 1 + i / 10 % 7, printf('id%05d', i * 7919 % 10007), 180000000000 + i / 10 * 64,
        iif(i % 3, i * 31 % 2000 - 100, NULL), iif(i % 2, 190000000000 + i / 4 * 64, NULL), 'payload' FROM n`);
    for (const name of TREES) {
      const pages = database.prepare('SELECT pageno FROM dbstat WHERE name = ?').all(name);
      pagesOf[name] = pages.map(({ pageno }) => (Number(pageno) - 1) * PAGE_BYTES);
    }
  }
  intact = readFileSync(file);
});

function check(bytes: Buffer) {
  writeFileSync(file, bytes);
  const uri = immutableUri(file);
  return { sqlite: findCorruption(uri), ours: findRecordsProblem(uri, () => undefined) };
}

/** Runs SQL while SQLite believes that the index has another definition. */
function withRedefined(index: string, from: string, to: string, sql: string): Buffer {
  const redefine = (old: string, replacement: string) =>
    `PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '${old}', '${replacement}') WHERE name = '${index}'`;
  writeFileSync(file, intact);
  for (const statements of [redefine(from, to), sql, redefine(to, from)]) {
    using database = new DatabaseSync(file, { defensive: false });
    database.exec(statements);
  }
  return readFileSync(file);
}

test('an intact database passes, without the slow check', () => {
  expect(check(intact)).toEqual({ sqlite: undefined, ours: undefined });
  using database = new DatabaseSync(immutableUri(file), { readOnly: true });
  expect(hasKnownIndexes(database)).toBe(true);
});

type Damage = (page: Buffer, a: number, b: number, otherPage: Buffer) => void;
const pointerAt = (page: Buffer, cell: number) => (Number(page[0]) < 10 ? 12 : 8) + 2 * (cell % page.readUInt16BE(3));
const inCell = (page: Buffer, cell: number, offset: number) =>
  Math.min(PAGE_BYTES - 1, page.readUInt16BE(pointerAt(page, cell)) + (offset % 36));
const DAMAGES: Record<string, Damage> = {
  'a flipped bit': (page, a, b) =>
    void page.writeUInt8(page.readUInt8(inCell(page, a, b)) ^ (1 << (a % 8)), inCell(page, a, b)),
  'a changed byte': (page, a, b) => void page.writeUInt8(a % 256, inCell(page, a, b)),
  'swapped entries': (page, a, b) => {
    const one = pointerAt(page, a);
    const other = pointerAt(page, b);
    const first = page.readUInt16BE(one);
    page.writeUInt16BE(page.readUInt16BE(other), one);
    page.writeUInt16BE(first, other);
  },
  'swapped pages': (page, _a, _b, otherPage) => {
    const first = Buffer.from(page);
    otherPage.copy(page);
    first.copy(otherPage);
  },
};

test.each(TREES.flatMap((tree) => Object.keys(DAMAGES).map((damage) => [damage, tree] as const)))(
  'it agrees with integrity_check on %s in %s',
  async (damage, tree) => {
    const pages = pagesOf[tree] ?? [];
    const numbers = fc.tuple(fc.nat(), fc.nat(), fc.nat(), fc.nat());
    const rounds = damage.startsWith('swapped') ? ROUNDS / 6 : ROUNDS;
    const samples = await fc.sample(fc.noBias(numbers), { seed: SEED, numRuns: rounds });
    const results = samples.map(([one, other, a, b]) => {
      const bytes = Buffer.from(intact);
      const pageAt = (pick: number) => bytes.subarray(pages[pick % pages.length]).subarray(0, PAGE_BYTES);
      DAMAGES[damage]?.(pageAt(one), a, b, pageAt(other));
      return { one, other, a, b, ...check(bytes) };
    });
    expect(results.filter(({ sqlite }) => sqlite !== undefined).length).toBeGreaterThan(rounds / 4);
    expect(results.filter(({ sqlite, ours }) => sqlite !== undefined && ours === undefined)).toEqual([]);
  },
  60_000,
);

test.each(TREES.slice(1, 5))(
  "it agrees with integrity_check on each flipped bit in the headers of some of %s's entries",
  (tree) => {
    const page = pagesOf[tree]?.[1] ?? 0;
    const cells = Array.from(
      { length: intact.readUInt16BE(page + 3) },
      (_, cell) => page + inCell(intact.subarray(page), cell, 0),
    );
    // An entry has its size, its header's size, the types and the values. Here, the rowid's two bytes follow a zero.
    const afterZero = cells.filter((at) => intact[at + Number(intact[at]) - 2] === 0).slice(0, 2);
    const missed = [...cells.slice(0, 1), ...afterZero].flatMap((at) =>
      Array.from({ length: 8 * Number(intact[at + 1]) }, (_, bit) => bit).filter((bit) => {
        const bytes = Buffer.from(intact);
        bytes.writeUInt8(bytes.readUInt8(at + 1 + (bit >> 3)) ^ (1 << (bit % 8)), at + 1 + (bit >> 3));
        const { sqlite, ours } = check(bytes);
        return sqlite !== undefined && ours === undefined;
      }),
    );
    expect(missed).toEqual([]);
  },
);

test.each([
  [
    'a duplicate id',
    ['recordsById', 'CREATE UNIQUE INDEX', 'CREATE INDEX', 'INSERT INTO records SELECT * FROM records LIMIT 1'],
    'not unique',
  ],
  [
    'a row that the partial index lacks',
    ['recordsByEnd', 'IS NOT NULL', '> 5', "INSERT INTO records VALUES (1, 'a', 1, 1, 1, '')"],
    'differs',
  ],
] as const)('it rejects %s', (_, [index, from, to, sql], problem) =>
  expect(check(withRedefined(index, from, to, sql))).toEqual({
    sqlite: expect.any(String),
    ours: expect.stringContaining(problem),
  }),
);

test('it rejects an entry of the partial index that has no row', () => {
  const deletion = 'DELETE FROM records WHERE expires = 190000000000';
  expect(check(withRedefined('recordsByEnd', 'IS NOT NULL', '< 5', deletion)).ours).toContain('recordsByEnd differs');
});

test('it rejects an index whose definition was damaged', () => {
  const bytes = Buffer.from(intact.toString('latin1').replaceAll('-1000000000', '-2000000000'), 'latin1');
  expect(check(bytes)).toEqual({ sqlite: expect.any(String), ours: expect.stringContaining('recordsByRank') });
});

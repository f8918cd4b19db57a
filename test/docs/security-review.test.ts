/** Checks that the security review covers every requirement in its scope, and that the tests it names exist. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';

const PAGE = readFileSync('docs/design/security-review.md', 'utf8');
/** The number of level 1 and 2 requirements in each section of an ASVS 5.0 chapter. They precede those of level 3. */
const REQUIREMENTS = {
  6: [3, 12, 4, 4, 5, 3, 0, 4],
  7: [3, 4, 2, 5, 2, 2],
  9: [3, 4],
  10: [2, 2, 4, 11, 5, 2, 3],
  16: [1, 5, 4, 3, 3],
};

/** The titles of the tests that each row relies on: by section, by the row's first cell, and by test file. */
const EVIDENCE: Record<string, Record<string, Record<string, string[]>>> = JSON.parse(
  readFileSync('test/docs/security-evidence.json', 'utf8'),
);
const CITED_FILES = Object.entries(EVIDENCE).flatMap(([heading, rows]) =>
  Object.entries(rows).flatMap(([row, files]) =>
    Object.entries(files).map(([file, titles]) => ({ heading, row, file, titles })),
  ),
);

test('every named test is in its file', () => {
  expect(CITED_FILES.length).toBeGreaterThan(50);
  const missing = CITED_FILES.flatMap(({ file, titles }) => {
    const source = readFileSync(file, 'utf8');
    const absent = titles.filter((title) => !source.includes(`'${title}',`) && !source.includes(`"${title}",`));
    return absent.map((title) => `${file}: ${title}`);
  });
  expect(missing).toEqual([]);
});

test('every row links exactly the files whose tests are named for it', () => {
  const linked: string[] = [];
  for (const section of PAGE.split(/^## /m)) {
    const [heading] = section.split('\n');
    for (const [line, row] of section.matchAll(/^\| (.+?) \|.*$/gm)) {
      for (const [, file] of line.matchAll(/\]\(\.\.\/\.\.\/(test\/[^)]+)\)/g))
        linked.push(`${heading}, ${row}: ${file}`);
    }
  }
  const named = CITED_FILES.filter(({ titles }) => titles.length > 0).map(
    ({ heading, row, file }) => `${heading}, ${row}: ${file}`,
  );
  expect(linked.sort()).toEqual(named.sort());
});

test('every requirement has exactly one row', () => {
  const listed = [...PAGE.matchAll(/^\| (\d[\d., ]+) \|/gm)].flatMap(([, numbers = '']) => numbers.split(', '));
  const expected = Object.entries(REQUIREMENTS).flatMap(([chapter, counts]) =>
    counts.flatMap((length, section) => Array.from({ length }, (_, index) => `${chapter}.${section + 1}.${index + 1}`)),
  );
  expect(listed.sort()).toEqual(expected.sort());
});

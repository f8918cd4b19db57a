/** Tests that the region failure matrix is complete and matches its summary in the manual. */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { CASES, expectedMysqlResult, expectedResult, OPERATIONS } from '../../../tools/prove/cases.ts';
import { EXPECTED_ERRNOS, OPERATION_REQUESTS } from '../../../tools/prove/services/operation-requests.ts';

const nameOf = ({ name }: { name: string }) => name;
/** The cells of one operation, in the order of the cases. */
const rowOf = (name: string) =>
  OPERATIONS.filter((operation) => operation.name === name).map((operation) =>
    CASES.map((one) => expectedResult(operation, one)).join(' '),
  );

describe('the failure matrix', () => {
  test('covers partition and region loss, with and without witness and fence, and the fenced region itself', () => {
    const combinations = CASES.map(({ other, witness, fenced }) => `${other} ${witness} ${fenced}`);
    expect(new Set(combinations).size).toBe(9);
    expect(CASES.map(nameOf)).toEqual([
      'cut',
      'cut, fenced',
      'cut, witness',
      'cut, witness, fenced',
      'lost',
      'lost, fenced',
      'lost, witness',
      'lost, witness, fenced',
      'itself fenced',
    ]);
  });

  test.each([
    ['log in', 'served served served served served served served served unavailable'],
    ['sign up', 'unavailable unavailable served served unavailable unavailable served served unavailable'],
    [
      'be refused: a wrong password',
      'unavailable refused refused refused unavailable refused refused refused unavailable',
    ],
    [
      'be refused: a token that this region does not know',
      'unavailable refused unavailable refused unavailable refused unavailable refused unavailable',
    ],
    [
      'be refused: a session that was signed out',
      'refused refused refused refused refused refused refused refused unavailable',
    ],
  ])('expects for "%s": %s', (name, row) => {
    expect(rowOf(name)).toEqual([row]);
  });

  test('has requests for each operation and an errno for each rejection', () => {
    expect(Object.keys(OPERATION_REQUESTS).sort()).toEqual(OPERATIONS.map(nameOf).sort());
    const refusals = OPERATIONS.filter(({ normalResult }) => normalResult === 'refused');
    expect(Object.keys(EXPECTED_ERRNOS).sort()).toEqual(refusals.map(nameOf).sort());
  });
});

describe('docs/operations/region-failures.md', () => {
  const page = readFileSync('docs/operations/region-failures.md', 'utf8');

  /** What the page must say about an operation, whether the other region is cut off or lost. */
  const cellOf = (operation: (typeof OPERATIONS)[number], witness: boolean) => {
    const cases = CASES.filter((one) => one.witness === witness && one.fenced !== 'this');
    const failing = cases.filter((one) => expectedResult(operation, one) === 'unavailable');
    const unfenced = cases.filter((one) => one.fenced === undefined);
    if (failing.length === 0) return 'works';
    if (failing.length === cases.length) return '**503**';
    expect(failing).toEqual(unfenced);
    return '**503** until you set a fence';
  };

  test.each([
    ['region', 'stay signed in, sign in or out, manage devices'],
    ['majority', 'sign up, verify an address, change or reset a password, delete an account'],
    ['claim-confirmed', 'reject a wrong password or an unknown address'],
    ['rows-confirmed', 'reject a token that this region has never seen'],
  ])('has the results on Cassandra of the operations that need the quorum "%s"', (quorum, label) => {
    const operations = OPERATIONS.filter((operation) => operation.quorum === quorum);
    const rows = operations.map(
      (operation) => `| ${label} | ${cellOf(operation, true)} | ${cellOf(operation, false)} |`,
    );
    const documented = page.split('\n').filter((line) => line.startsWith(`| ${label} |`));
    expect(documented).toHaveLength(1);
    expect([...new Set(rows)]).toEqual(documented);
  });

  test('has the results on MySQL, with and without the writer', () => {
    const served = (hasWriter: boolean) =>
      OPERATIONS.filter((operation) => expectedMysqlResult(operation, { hasWriter }) === 'served').map(nameOf);
    expect(OPERATIONS.map((operation) => expectedMysqlResult(operation, { hasWriter: true }))).not.toContain(
      'unavailable',
    );
    expect(page).toContain("| the replica's region | none |");
    expect(served(false)).toEqual(['poll the status of session and e-mail', 'sign a certificate', 'start a service']);
    expect(page).toContain('Signed-in users keep syncing. Sign-ins, sign-ups and all other writes get **503**');
  });
});

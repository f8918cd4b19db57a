/** Tests the summary reporter: skipped tests in CI, the slowest files, and failure descriptions. */

import { afterEach, expect, test } from '@jest/globals';
import ClosingLineReporter, { failuresOf, slowestFiles } from './closing-line-reporter.ts';

const { CI } = process.env;
const listeners = new Set(process.listeners('exit'));
afterEach(() => {
  for (const listener of process.listeners('exit')) if (!listeners.has(listener)) process.off('exit', listener);
  if (CI === undefined) delete process.env['CI'];
  else process.env['CI'] = CI;
});

test.each([
  ['a skipped test fails the run', undefined, 'pending', true],
  ['a todo test fails the run', undefined, 'todo', true],
  ['a test excluded by the name pattern does not fail the run', 'a webhead', 'pending', false],
  ['a skipped test that matches the name pattern fails the run', 'A Cassandra', 'pending', true],
])('in CI, %s', (_, testNamePattern, status, fails) => {
  process.env['CI'] = 'true';
  const reporter = new ClosingLineReporter({
    runTestsByPath: false,
    testPathPatterns: { isSet: () => true },
    testNamePattern,
  });
  const testResults = [{ fullName: 'when lost a Cassandra node', status }];
  reporter.onRunComplete(new Set(), {
    numPassedTests: 1,
    numFailedTests: 0,
    numRuntimeErrorTestSuites: 0,
    testResults: [{ testFilePath: 'a.test.ts', perfStats: { runtime: 1 }, testResults }],
  });
  expect(reporter.getLastError() !== undefined).toBe(fails);
});

test('the ten slowest files are listed, the slowest first', () => {
  const testResults = Array.from({ length: 12 }, (_, index) => ({
    testFilePath: `${process.cwd()}/test/${index}.test.ts`,
    perfStats: { runtime: index * 1500 },
    testResults: [],
  }));
  const lines = slowestFiles({ testResults });
  expect([lines.length, lines[0], lines[9]]).toEqual([10, '   16.5 s  test/11.test.ts', '    3.0 s  test/2.test.ts']);
});

test('a failure is described by its file, name, changed lines and location', () => {
  const testFilePath = `${process.cwd()}/test/a.test.ts`;
  const message = `Error: differs\n\n  Array [\n+   "new",\n  ]\n    at jest.js:1:1\n    at ${testFilePath}:3:4`;
  const tests = [
    { fullName: 'passes', status: 'passed' },
    { fullName: 'fails', status: 'failed', failureMessages: [message] },
  ];
  const file = { testFilePath, perfStats: { runtime: 1 }, testExecError: { message: 'no setup' }, testResults: tests };
  expect(failuresOf({ testResults: [file] })).toEqual([
    'test/a.test.ts: the file failed\n  no setup\n',
    `test/a.test.ts: fails\n  Error: differs\n  +   "new",\n  at ${testFilePath}:3:4\n`,
  ]);
});

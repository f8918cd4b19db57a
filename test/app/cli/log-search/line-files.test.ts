/** Tests `picl-idp logs` on the log files of a box or an instance. */

import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { logsCommand } from '../../../../app/cli/log-search/command.ts';
import type { Line } from '../../../../app/cli/log-search/line.ts';
import { openLineFiles } from '../../../../app/cli/log-search/line-files.ts';
import { until } from '../../../../tools/waiting.ts';
import { piclIdp, runInProcess } from '../../../support/cli/picl-idp.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { COUNTS, QUERIES, sampleLines, wordsOf } from './sample-lines.ts';

const ALL = { values: {}, levelMin: 0, since: 0 };
/** A segment's name consists of its start time and the writer's PID. */
const FILE = '20261222T101500123Z-4711.log';
const OTHER_FILE = '20261222T101600000Z-4712.log';

let folder: string;
beforeEach(() => {
  folder = tempDir();
});

/** Writes the sample lines, one file per service. */
function writeSample(now = Date.now()) {
  const lines = sampleLines(now);
  for (const line of lines)
    appendFileSync(join(folder, `20261222T101500123Z-${line.service}.log`), `${JSON.stringify(line)}\n`);
  return lines;
}

const find = (...options: readonly string[]) =>
  runInProcess([logsCommand()], ['logs', 'find', '--files', folder, ...options]);

describe('find', () => {
  test.each(QUERIES)('$ask', async ({ ask, finds }) => {
    const lines = writeSample();
    const { stdout } = await find(...wordsOf(ask), '--json');
    expect(stdout.split('\n').slice(0, -1)).toEqual(finds.map((index) => JSON.stringify(lines[index])));
  });

  test.each(COUNTS)('$ask: prints the line count per value', async ({ ask, prints }) => {
    writeSample();
    expect(await find(...wordsOf(ask))).toMatchObject({ code: 0, stdout: prints });
  });

  test('--count prints the most frequent values and rejects full-text fields', async () => {
    writeSample();
    expect((await find('--count', 'role', '--max', '1', '--json')).stdout).toBe('{"role":"webhead","lines":7}\n');
    expect(await piclIdp(['logs', 'find', '--count', 'msg'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('allowed: a field'),
    });
  });

  test("without matches, reports the time of the source's newest line", async () => {
    writeSample(Date.parse('2026-12-22T10:15:09Z'));
    const { stderr } = await find('--role', 'dbwriter', '--errno', '999', '--since', '2026-12-22');
    expect(stderr).toBe(
      'no matching lines since 2026-12-22T00:00:00.000Z; of all lines, role dbwriter, the newest is from 2026-12-22T10:15:05.000Z\n',
    );
    expect((await find('--role', 'box', '--since', '2026-12-22')).stderr).toContain(
      'of all lines, role box, there are none',
    );
  });

  test('merges files by time and prints only the newest --max lines', async () => {
    writeSample(Date.now());
    const { stdout, stderr } = await find('--max', '4');
    expect(stdout.match(/(?<=^\S+ \S+ )\S+/gm)).toEqual(['tokenserver', 'webhead', 'webhead', 'webhead']);
    expect(stderr).toContain('the newest 4 of 17 lines');
  });

  test('formats time, role, level, message, fields and the error without its stack', async () => {
    writeSample(Date.parse('2026-12-22T10:15:09Z'));
    const { stdout } = await find('--request', 'lost-1', '--role', 'dbwriter', '--since', '2026-12-22');
    expect(stdout).toBe(
      '2026-12-22 10:14:56.000 dbwriter WARN the store is unavailable region=us-east-1 machine=i-0123456789abcdef0 ' +
        'requestId=lost-1 err="StoreUnavailable: the ring does not answer: connect ECONNREFUSED 10.20.40.21:9042 (ECONNREFUSED)"\n',
    );
  });

  test("text lines take their role from the directory and inherit the previous line's time", async () => {
    mkdirSync(join(folder, 'cassandra'));
    const lines = [
      '2026-12-22T11:00:00.000Z ERROR [main] Storage.java:1 - disk full',
      'java.io.IOException: \u001b[2Jno space',
    ];
    writeFileSync(join(folder, 'cassandra', FILE), `${lines.join('\n')}\n`);
    expect((await find('--since', '2026-12-22')).stdout.split('\n')).toEqual([
      '2026-12-22 11:00:00.000 cassandra ERROR [main] Storage.java:1 - disk full',
      '2026-12-22 11:00:00.000 cassandra java.io.IOException:  [2Jno space',
      '',
    ]);
  });

  test('reports an empty result and a missing directory', async () => {
    expect(await find()).toMatchObject({
      code: 0,
      stdout: '',
      stderr: expect.stringMatching(/^no matching lines since 20/),
    });
    const lost = await runInProcess([logsCommand()], ['logs', 'find', '--data', join(folder, 'lost')]);
    expect(lost).toMatchObject({ code: 1, stderr: expect.stringContaining(`${join(folder, 'lost', 'logs')}: `) });
  });
});

test('follow yields each complete line once, including lines in new files', async () => {
  writeFileSync(join(folder, FILE), '{"time":1766398500000,"level":30,"msg":"before"}\n{"time":1766398500001,');
  const ending = new AbortController();
  const source = await openLineFiles(folder);
  const messages: unknown[] = [];
  const following = (async () => {
    for await (const lines of source.follow(ALL, ending.signal))
      messages.push(...lines.map(({ fields }) => fields['msg']));
  })();
  await until('the first line', () => messages.length === 1);
  appendFileSync(join(folder, FILE), '"level":30,"msg":"cut"}\n');
  await until('the second line', () => messages.length === 2);
  writeFileSync(join(folder, OTHER_FILE), '{"time":1766398500002,"level":30,"msg":"next \u2028 file"}\n');
  await until('the third line', () => messages.length === 3);
  ending.abort();
  await following;
  expect(messages).toEqual(['before', 'cut', 'next \u2028 file']);
});

test('follow yields crash output without a timestamp from a long-idle process', async () => {
  const now = Date.now();
  const lineOf = (at: number, msg: string) =>
    `${JSON.stringify({ time: new Date(at).toISOString(), level: 30, msg })}\n`;
  writeFileSync(join(folder, FILE), lineOf(now - 3_600_000, 'silent since'));
  const ending = new AbortController();
  const source = await openLineFiles(folder);
  const lines: Line[] = [];
  const following = (async () => {
    for await (const some of source.follow({ ...ALL, since: now - 1000 }, ending.signal)) lines.push(...some);
  })();
  // Once the other file's line arrives, the first file has been read too.
  writeFileSync(join(folder, OTHER_FILE), lineOf(now, 'other'));
  await until('the line of another process', () => lines.length === 1);
  appendFileSync(join(folder, FILE), 'FATAL ERROR: heap out of memory\n');
  await until('the crash output', () => lines.length === 2);
  ending.abort();
  await following;
  expect(lines.map(({ fields }) => fields['msg'])).toEqual(['other', 'FATAL ERROR: heap out of memory']);
  expect(lines[1]?.writtenAt).toBeGreaterThanOrEqual(now);
});

describe('user-supplied text', () => {
  const time = () => new Date().toISOString();
  const reason = 'a\u009b31m\u202eb\u2066\u007f\u{e0041}é';

  test.each([[[]], [['--json']], [['--count', 'route']], [['--count', 'route', '--json']]])(
    'has its control characters escaped with the options %j',
    async (options) => {
      writeFileSync(join(folder, FILE), `${JSON.stringify({ time: time(), level: 30, msg: reason, route: reason })}\n`);
      const { stdout } = await find(...options);
      expect(stdout).toContain(String.raw`a\u009b31m\u202eb\u2066`);
      expect(stdout.trimEnd()).not.toMatch(/\p{C}/u);
    },
  );

  test('keeps its value with --json', async () => {
    const line = { time: time(), level: 30, reason };
    writeFileSync(join(folder, FILE), `${JSON.stringify(line)}\r\n`);
    expect(JSON.parse((await find('--json')).stdout)).toEqual(line);
  });

  test('does not crash the command if it is deeply nested or cannot be converted to a string', async () => {
    const odd = '{"toString":1,"valueOf":1}';
    const fields = `"msg":${odd},"role":${odd},"route":${odd},"ms":${odd},"err":{"type":${odd}}`;
    const deep = '['.repeat(20_000) + ']'.repeat(20_000);
    const lines = [
      `{"time":${odd},"level":${odd}}`,
      `{"time":"${time()}","level":30,${fields},"a":${deep}}`,
      `{"time":"${time()}","level":30,"msg":"last","route":"/x","ms":9}`,
    ];
    writeFileSync(join(folder, FILE), `${lines.join('\n')}\n`);
    for (const options of [[], ['--text', 'last'], ['--slower', '5'], ['--count', 'route']])
      expect(await find(...options)).toMatchObject({ code: 0, stdout: expect.stringContaining('/x') });
  });
});

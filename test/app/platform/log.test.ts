/** Tests the logger's output format and field types. */

import { expect, test } from '@jest/globals';
import { createLogger, type Log } from '../../../app/platform/log/log.ts';
import { AGENT_FIELDS, LINE_FIELDS, LOGGER_FIELDS } from '../../../app/platform/log-fields.ts';

function recordingLog(): { log: Log; lines: Record<string, unknown>[] } {
  const lines: Record<string, unknown>[] = [];
  return { log: createLogger({ service: 'webhead', write: (line) => void lines.push(JSON.parse(line)) }), lines };
}

test('a line has the standard fields, and all of its fields are defined', () => {
  const { log, lines } = recordingLog();
  log.error({ uid: 'a', err: new Error('gone') }, 'a request failed');
  expect(lines).toEqual([
    expect.objectContaining({ level: 50, service: 'webhead', pid: process.pid, uid: 'a', msg: 'a request failed' }),
  ]);
  const names = Object.entries(lines[0] ?? {}).flatMap(([name, value]) =>
    name === 'err' ? Object.keys(value as object).map((key) => `err.${key}`) : [name],
  );
  expect(names.filter((name) => !(name in LOGGER_FIELDS || name in LINE_FIELDS))).toEqual([]);
});

test('line ids are unique across the loggers of a process', () => {
  const one = recordingLog();
  const another = recordingLog();
  for (const { log } of [one, another, one]) log.info('a line');
  const ids = [...one.lines, ...another.lines].map(({ id }) => id);
  expect(new Set(ids).size).toBe(3);
  for (const id of ids) expect(id).toMatch(/^[0-9a-f]{20}-[0-9a-z]+$/);
});

test('email addresses are redacted from `reason`', () => {
  const { log, lines } = recordingLog();
  log.warn({ reason: 'no such mailbox: jane@example.org' }, 'a mail did not leave');
  expect(lines[0]).toMatchObject({ reason: 'no such mailbox: …@…' });
});

test('an unknown or wrongly typed field does not compile', () => {
  const { log, lines } = recordingLog();
  const password = { uid: 'a', password: 'b' };
  // @ts-expect-error: unknown, and in a variable
  log.info(password, 'a line');
  // @ts-expect-error: a number
  log.info({ port: '80' }, 'a line');
  expect(lines).toHaveLength(2);
});

test('logger, agent and caller field names do not overlap', () => {
  const names = [LOGGER_FIELDS, AGENT_FIELDS, LINE_FIELDS].flatMap((fields) => Object.keys(fields));
  expect(names).toHaveLength(new Set(names).size);
});

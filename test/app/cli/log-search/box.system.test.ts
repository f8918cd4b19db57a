/** Tests that a box saves its log output and that `picl-idp logs` finds it. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { AGENT_FIELDS, LINE_FIELDS, LOGGER_FIELDS } from '../../../../app/platform/log-fields.ts';
import { waitForEmails } from '../../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { until } from '../../../../tools/waiting.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const START_TIMEOUT_MS = 180_000;
const EMAIL = 'ada@restmail.test';

let box: TestBox;
beforeAll(async () => {
  box = await startBox({ readyTimeoutMs: START_TIMEOUT_MS });
}, START_TIMEOUT_MS);
afterAll(() => box?.stop());

const find = async (...options: readonly string[]) => {
  const { stdout } = await piclIdp(['logs', 'find', '--data', box.dataFolder, '--max', '10000', ...options]);
  return stdout.split('\n').slice(0, -1);
};
const idOf = (line: string): unknown => JSON.parse(line).id;

test(
  "a sign-up's request id finds its webhead, dbwriter and email log lines",
  async () => {
    await createAccountsClient({ url: box.accountsUrl }).createAccount({ email: EMAIL, password: 'a password' });
    await waitForEmails(box.mailUrl, EMAIL, 1);
    await until('the email log line', () => box.logs().includes('"msg":"email sent"'));
    await until('the request log line', () => box.logs().includes('"route":"/v1/account/create"'));
    const [line = ''] = await find('--role', 'webhead', '--text', 'request', '--route', '/v1/account/create');
    expect(line).toMatch(/ webhead request .*route=\/v1\/account\/create/);
    const [, request = ''] = /requestId=(\S+)/.exec(line) ?? [];
    const lines = await find('--request', request);
    expect(lines).toContain(line);
    expect(lines.filter((one) => / dbwriter command .*command=createAccount/.test(one))).toHaveLength(1);
    expect(lines.filter((one) => / dbwriter email sent /.test(one))).toHaveLength(1);
  },
  START_TIMEOUT_MS,
);

test('every line has a unique id and only declared fields', async () => {
  const lines = (await find('--json')).map((line): object => JSON.parse(line));
  expect(new Set(lines.map((line) => 'id' in line && line.id)).size).toBe(lines.length);
  const described = { ...LOGGER_FIELDS, ...LINE_FIELDS };
  const names = new Set(lines.flatMap((line) => Object.keys(line)));
  names.delete('err');
  expect([...names].filter((name) => !(name in described) || name in AGENT_FIELDS)).toEqual([]);
});

test(
  "all printed lines are saved, including each process's shutdown lines",
  async () => {
    await box.stop({ keepData: true });
    const printed = box
      .logs()
      .split('\n')
      .filter((line) => line.startsWith('{'));
    expect(printed.filter((line) => line.includes('"msg":"stopping"')).length).toBeGreaterThan(3);
    expect((await find('--json')).map(idOf).sort()).toEqual(printed.map(idOf).sort());
  },
  START_TIMEOUT_MS,
);

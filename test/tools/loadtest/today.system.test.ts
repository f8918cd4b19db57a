/** `npm run loadtest -- --mix today` against a real box. On a busy host the step may be invalid, which is allowed. */

import { expect, test } from '@jest/globals';
import { MIXES } from '../../../regions/traffic.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { RUN_MS_MAX, startLoadTest } from './run-command.ts';

const folder = tempDir();

test(
  "today's mix gets right responses, and no criterion is judged whose traffic it does not send",
  async () => {
    const run = startLoadTest(folder, ['--target', 'box', '--mix', 'today', '--users', '1,000', '--for', '10s']);
    await run.exitCode;
    const { steps, criteria, capacity } = run.result();
    const requests = steps.flatMap((step) => step.requests);
    expect(requests.filter(({ wrong }) => wrong > 0)).toEqual([]);
    const succeeded = requests.filter(({ count, failed }) => count > failed).map(({ name }) => name);
    expect(succeeded).toEqual(expect.arrayContaining(Object.keys(MIXES.today.requests)));
    const judged = criteria.filter(({ verdict }) => verdict !== 'not-measurable');
    expect(judged.map(({ name }) => name)).toEqual(['stored accounts', 'errors']);
    expect(capacity).toMatchObject({ mix: 'today', usersSent: 1000, notSent: [] });
    expect(capacity?.limits.map(({ name }) => name)).toContain('the one thread of box');
  },
  RUN_MS_MAX,
);

test(
  'a box in separate processes with Sync data gets right responses over TLS, and CPU time by service',
  async () => {
    const load = ['--mix', 'today', '--users', '500', '--accounts', '20', '--for', '5s'];
    const run = startLoadTest(folder, ['--target', 'box', '--separate-processes', '--https', '--fill', ...load]);
    await run.exitCode;
    const { target, steps, capacity, cpu } = run.result();
    expect(target).toBe('box in separate processes over HTTPS with Sync data');
    expect(steps.flatMap((step) => step.requests).filter(({ wrong }) => wrong > 0)).toEqual([]);
    expect(run.output).toMatch(/^[1-9]\d* of the users with Sync data were active$/m);
    expect(capacity?.notSent).not.toContain('tabs-write');
    expect(cpu.map(({ role }) => role)).toEqual(expect.arrayContaining(['box', 'webhead', 'keysigner', 'dbwriter']));
    expect(capacity?.limits.map(({ name }) => name)).toContain('the one thread of syncstorage');
  },
  RUN_MS_MAX,
);

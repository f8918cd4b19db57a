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
    expect(capacity?.limits.map(({ name }) => name)).toContain('the one thread of syncstorage');
  },
  RUN_MS_MAX,
);

/** `npm run loadtest` on the path that it takes on AWS. Only correctness is checked: all instances share this host's cores. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import type { LoadTestResult } from '../../../../tools/loadtest/result.ts';
import { until } from '../../../../tools/waiting.ts';
import { instancesOf, SLOW_POLLING, waitUntilAllHealthy } from './helpers.ts';
import type { TestRehearsal } from './rehearsal.ts';

const RUN_MS_MAX = 900_000;

export function loadTestCases(rehearsal: () => TestRehearsal): void {
  describe('a load test', () => {
    const folder = mkdtempSync(join(tmpdir(), 'rehearsed-load-'));
    afterAll(() => rmSync(folder, { recursive: true, force: true }));

    const start = (...args: string[]) => {
      const command = ['tools/loadtest.ts', '--target', 'rehearsal'];
      const child = spawn(process.execPath, [...command, '--accounts', '300', ...args], { env: rehearsal().env });
      const run = { child, output: '', closed: once(child, 'close') };
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (run.output += text));
      return run;
    };
    const noGenerators = () =>
      until('no generators', async () => (await instancesOf(rehearsal(), 'generator')).length === 0, SLOW_POLLING);

    test(
      'seeds accounts, runs generators and lag probes, injects a fault, and stops the generators',
      async () => {
        const json = join(folder, 'result.json');
        // The first logins and sign-ups may time out on a cold cluster.
        const run = start('--for', '180s', '--during', '160s:cut', '--json', json);
        await run.closed;
        expect(run.output).toMatch(/^(pass|fail|invalid) at scale/m);
        const result: LoadTestResult = JSON.parse(readFileSync(json, 'utf8'));
        const requests = result.steps.flatMap((step) => step.requests);
        expect(requests.filter(({ wrong }) => wrong > 0)).toEqual([]);
        expect(requests.filter(({ latency }) => latency !== null).map(({ name }) => name)).toEqual(
          expect.arrayContaining(['poll', 'certificate', 'login', 'keys', 'verify', 'sync-token.returning']),
        );
        expect(result.replicationLag.map(({ to }) => to).sort()).toEqual(['us-east-1', 'us-west-2']);
        expect(result.criteria[0]?.measured).toMatch(/^300 seeded, 0 of [1-9]/);
        expect(requests.filter(({ name, latency }) => name === 'idle-connection' && latency !== null)).not.toEqual([]);
        expect(result.faults).toMatchObject([{ name: 'cut', endsAt: null }]);
        expect(result.cpu.map(({ role }) => role)).toEqual(expect.arrayContaining(['webhead', 'cassandra']));
        expect((await rehearsal().status()).isCut).toBe(false);
        await noGenerators();
        await waitUntilAllHealthy(rehearsal());
      },
      RUN_MS_MAX,
    );

    test(
      'stops the generators when it is interrupted',
      async () => {
        const run = start('--for', '1h');
        await until('the generator', () => run.output.includes('RSA signatures/s'), SLOW_POLLING);
        run.child.kill('SIGINT');
        expect(await run.closed).toEqual([2, null]);
        await noGenerators();
      },
      RUN_MS_MAX,
    );
  });
}

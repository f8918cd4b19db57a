/** Tests which findings count as safety violations, and which only miss a performance threshold. */

import { describe, expect, test } from '@jest/globals';
import type { ScenarioEnvironment } from '../../../tools/prove/environment/environment.ts';
import { runScenario } from '../../../tools/prove/run-scenario.ts';
import type { Finding, FindingKind, Scenario } from '../../../tools/prove/scenario.ts';
import { checkLoad } from '../../../tools/prove/scenarios/load-findings.ts';
import { cellFindings, type MatrixCell } from '../../../tools/prove/scenarios/matrix-cells.ts';
import type { RequestOutcome } from '../../../tools/prove/services/client.ts';

const brokenKinds = (findings: readonly Finding[]) => findings.filter(({ holds }) => !holds).map(({ kind }) => kind);

describe('the verdict of a scenario', () => {
  const environment = { recover: async () => undefined } as unknown as ScenarioEnvironment;
  const broken = (kind: FindingKind): Finding => ({ kind, what: 'a condition', found: '1', holds: false });

  test.each([
    ['nothing is broken', [], 0, undefined, { pass: true, isSafe: true }],
    ['a safety finding is broken', [broken('safety')], 0, 'performance', { pass: false, isSafe: false }],
    ['a performance finding is broken', [broken('performance')], 0, undefined, { pass: false, isSafe: true }],
    ['its value exceeds a safety bar', [], 2, undefined, { pass: false, isSafe: false }],
    ['its value exceeds a performance bar', [], 2, 'performance', { pass: false, isSafe: true }],
  ] as const)('when %s', async (_when, findings, value, thresholdKind, verdict) => {
    const result = { tried: '', findings, value, unit: '', limit: 1, details: {} };
    const row: Scenario = { name: 'row', maxRatio: 1, thresholdKind, run: async () => result };
    expect(await runScenario(row, { environment, seed: 1, scale: 1, progress: () => undefined })).toMatchObject(
      verdict,
    );
  });
});

test.each<[string, Pick<MatrixCell, 'wanted' | 'got'> & Partial<MatrixCell>, FindingKind[]]>([
  ['is served as expected', { wanted: 'served', got: 'served' }, []],
  ['is served after many tries', { wanted: 'served', got: 'served', isSlow: true }, ['performance']],
  ['gets its 503 late', { wanted: 'unavailable', got: 'unavailable', ms: 11_000 }, ['performance']],
  ['times out instead of a 503', { wanted: 'unavailable', got: 'unreachable', isSlow: true }, ['performance']],
  ['is served without a quorum', { wanted: 'unavailable', got: 'served' }, ['safety']],
  ['is wrongly rejected', { wanted: 'served', got: 'refused with errno 110' }, ['safety']],
  ['is never served', { wanted: 'served', got: 'unavailable', isSlow: true }, ['safety', 'performance']],
])('findings broken by an operation that %s', (_what, cell, kinds) => {
  const prompt: MatrixCell = {
    case: 'cut',
    region: 'east',
    operation: 'sign up',
    wanted: 'unavailable',
    got: 'unavailable',
    ms: 1,
    isSlow: false,
  };
  expect(brokenKinds(cellFindings([prompt, { ...prompt, ...cell }]))).toEqual(kinds);
});

test.each<[string, RequestOutcome[], FindingKind[]]>([
  ['one timeout', ['served', 'unreachable'], []],
  ['many timeouts', ['served', 'unavailable', 'unavailable', 'unreachable', 'unreachable'], ['performance']],
  ['one rejected request', ['served', 'refused'], ['safety']],
  [
    'an outage between served requests',
    ['served', ...Array<RequestOutcome>(36).fill('unavailable'), 'served'],
    ['safety', 'performance'],
  ],
  ['no served request', ['unavailable'], ['safety']],
])('findings broken by a load with %s', (_what, endings, kinds) => {
  expect(kindsBrokenByPolls(endings, 50)).toEqual(kinds);
});

test('a lighter load reports an outage after fewer failures', () => {
  const endings: RequestOutcome[] = ['served', ...Array<RequestOutcome>(15).fill('unavailable')];
  // Polls are 70 % of the requests, so the limits are 35 and 14.
  expect(kindsBrokenByPolls(endings, 50)).not.toContain('safety');
  expect(kindsBrokenByPolls(endings, 20)).toContain('safety');
});

function kindsBrokenByPolls(endings: readonly RequestOutcome[], maxInFlight: number) {
  const request = { kind: 'poll', home: 'east', targetRegion: 'east', errno: undefined, ms: 1, sentAt: 1 } as const;
  const load = {
    results: endings.map((outcome) => ({ ...request, outcome })),
    maxInFlight,
    createdSessions: [],
    stop: async () => undefined,
  };
  return brokenKinds(checkLoad(load, { from: 0, to: 2 }, { region: 'east', when: 'cut' }));
}

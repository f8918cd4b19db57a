/** Tests the `picl-idp doctor` checks of the trail, session recording and endpoints against a local stub of AWS. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { sessionRecordingCheck, trailCheck } from '../../../cli/doctor/audit.ts';
import { dbwriterIsolationCheck, sesEndpointCheck } from '../../../cli/doctor/endpoints.ts';
import type { Check } from '../../../cli/doctor/finding.ts';
import type { Environment } from '../../../regions/schema.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { examination } from '../../support/cli/checks.ts';

/** The responses to GetTrailStatus and GetEventSelectors. */
type Trail = object | 'denied';

const ARN_PREFIX = 'arn:aws:cloudtrail:eu-west-1:999999999999:trail/';
const COMPLETE = { IsLogging: true, EventSelectors: [{ ReadWriteType: 'All', IncludeManagementEvents: true }] };

let trails: Readonly<Record<string, Trail>> = {};
let endpointServices = '';
const server = createServer(async (request, response) => {
  const operation = String(request.headers['x-amz-target'] ?? '');
  if (operation === '') return void response.end(`<r><serviceDetailSet>${endpointServices}</serviceDetailSet></r>`);
  const { Name, TrailName, includeShadowTrails } = (await json(request)) as Record<string, unknown>;
  if (operation.endsWith('DescribeTrails')) {
    const names = includeShadowTrails ? Object.keys(trails) : [];
    const trailList = names.map((name) => ({ Name: name, TrailARN: ARN_PREFIX + name, HomeRegion: 'eu-west-1' }));
    return void response.end(JSON.stringify({ trailList }));
  }
  const trail = trails[String(Name ?? TrailName).slice(ARN_PREFIX.length)] ?? 'denied';
  if (trail === 'denied') response.writeHead(400).end(JSON.stringify({ __type: 'AccessDeniedException' }));
  else response.end(JSON.stringify(trail));
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'stub',
    AWS_SECRET_ACCESS_KEY: 'stub',
  });
});
afterAll(() => server.close().closeAllConnections());

function run(check: Check, security: Environment['security'], name = 'prod') {
  return check.run({ ...examination([]), environment: { ...fixtureEnvironment(name), security } });
}

test.each([trailCheck, sessionRecordingCheck, dbwriterIsolationCheck])('$name warns until it is set', async (check) =>
  expect(await run(check, undefined, 'loadtest')).toMatchObject([
    { verdict: 'warning', remedy: expect.stringContaining('set security.') },
  ]),
);

describe('the trail check', () => {
  const advanced = (...FieldSelectors: object[]) => ({
    IsLogging: true,
    AdvancedEventSelectors: [
      { FieldSelectors: [{ Field: 'eventCategory', Equals: ['Management'] }, ...FieldSelectors] },
    ],
  });
  const basic = (selector: object) => ({ IsLogging: true, EventSelectors: [selector] });
  const check = (found: typeof trails) => {
    trails = found;
    return run(trailCheck, { trail: 'existing' });
  };

  test("accepts an organization's trail in every region, despite other trails", async () =>
    expect(await check({ hidden: 'denied', stopped: { IsLogging: false }, org: COMPLETE })).toEqual(
      ['us-east-1', 'us-west-2', 'us-east-2'].map((region) => ({
        subject: `trail ${region}`,
        verdict: 'ok',
        detail: `${ARN_PREFIX}org records management events, including reads`,
      })),
    ));

  test('accepts advanced selectors that exclude only KMS', async () => {
    const [finding] = await check({ org: advanced({ Field: 'eventSource', NotEquals: ['kms.amazonaws.com'] }) });
    expect(finding?.verdict).toBe('ok');
  });

  test.each<[string, Trail]>([
    ['is not logging', { ...COMPLETE, IsLogging: false }],
    ['cannot write to its bucket: AccessDenied', { ...COMPLETE, LatestDeliveryError: 'AccessDenied' }],
    ['does not record all reads of secrets', basic({ ReadWriteType: 'WriteOnly' })],
    ['does not record all reads of secrets', basic({ IncludeManagementEvents: false })],
    ['does not record all reads of secrets', advanced({ Field: 'readOnly', Equals: ['false'] })],
    ['does not record all reads of secrets', advanced({ Field: 'eventSource', NotStartsWith: ['secrets'] })],
    ['does not record all changes', basic({ ReadWriteType: 'ReadOnly' })],
  ])('fails for a trail that %s', async (problem, org) =>
    expect((await check({ org }))[0]).toMatchObject({ verdict: 'fault', detail: `org ${problem}` }),
  );

  test('fails without a trail, and is inconclusive if the only one cannot be inspected', async () => {
    expect((await check({}))[0]).toMatchObject({ verdict: 'fault', detail: 'no trail covers this region' });
    expect((await check({ org: 'denied' }))[0]?.verdict).toBe('cannot-tell');
  });
});

describe('the SES endpoint check', () => {
  const offered = (hasPolicies: boolean, ...zones: string[]) =>
    `<item><vpcEndpointPolicySupported>${hasPolicies}</vpcEndpointPolicySupported><availabilityZoneSet>${zones.map((zone) => `<item>us-east-1${zone}</item>`).join('')}</availabilityZoneSet></item>`;

  test.each([
    ['ok', 'offered in use1-az1, use1-az4', offered(true, 'a', 'c')],
    ['fault', 'com.amazonaws.us-east-1.email is not offered in use1-az4', offered(true, 'a', 'b')],
    ['fault', 'com.amazonaws.us-east-1.email accepts no endpoint policy', offered(false, 'a', 'c')],
    ['fault', 'AWS does not offer com.amazonaws.us-east-1.email', ''],
  ])('reports %s: %s', async (verdict, detail, services) => {
    endpointServices = services;
    expect((await run(sesEndpointCheck, { isolateDbwriters: true }))[0]).toMatchObject({ verdict, detail });
  });

  test('reports nothing if the environment has no such endpoint', async () =>
    expect(await run(sesEndpointCheck, { isolateDbwriters: true }, 'loadtest')).toEqual([]));
});

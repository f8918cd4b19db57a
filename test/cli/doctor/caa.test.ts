/** The CAA check of `picl-idp doctor`, with Node's resolver against a name server on loopback. */

import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import packet, { type CaaData } from 'dns-packet';
import { checkCaaRecords } from '../../../cli/doctor/caa.ts';
import type { Environment } from '../../../regions/schema.ts';
import { stackWith } from '../../support/stack-with.ts';
import { europeanEnvironment } from '../../support/stacks/european-environment.ts';

const SERVFAIL = 2;
const NXDOMAIN = 3;
/** Records by name, as `FLAGS TAG VALUE`. */
type Zone = Readonly<Record<string, readonly string[] | 'SERVFAIL'>>;

const stacks = [
  stackWith('perf-eu-west-1-services', {
    Certificate: {
      Type: 'AWS::CertificateManager::Certificate',
      Properties: { DomainName: 'accounts.perf.example.net', SubjectAlternativeNames: ['tokens.perf.example.net'] },
    },
  }),
];
const server = createSocket('udp4');
const resolver = new Resolver({ tries: 1 });
let zone: Zone = {};

beforeAll(async () => {
  server.on('message', (message, { address, port }) => {
    const { id = 0, questions = [] } = packet.decode(message);
    const name = questions[0]?.name ?? '';
    const records = zone[name];
    const flags = records === undefined ? NXDOMAIN : records === 'SERVFAIL' ? SERVFAIL : 0;
    const answers = (Array.isArray(records) ? records : []).map((record: string) => {
      const [recordFlags, tag, ...value] = record.split(' ');
      return {
        name,
        type: 'CAA',
        data: { flags: Number(recordFlags), tag, value: value.join(' ') } as CaaData,
      } as const;
    });
    server.send(packet.encode({ type: 'response', id, flags, questions, answers }), port, address);
  });
  await once(server.bind(0, '127.0.0.1'), 'listening');
  resolver.setServers([`127.0.0.1:${server.address().port}`]);
});
afterAll(() => void server.close());

function findingsWith(records: Zone, environment: Environment = europeanEnvironment()) {
  zone = records;
  return checkCaaRecords({ environment, stacks }, (name) => resolver.resolveCaa(name));
}

test.each<[string, Zone]>([
  ['no records', { 'perf.example.net': [] }],
  ["one of ACM's issuers among others", { 'example.net': ['0 issue pki.goog', '128 issue AmazonTrust.com; a=b'] }],
  [
    'records that do not restrict our certificates',
    { 'example.net': ['0 issuewild ;', '0 iodef mailto:a@example.net'] },
  ],
  [
    'a closer record that overrides a ban',
    { 'perf.example.net': ['0 issue amazon.com'], 'example.net': ['0 issue ;'] },
  ],
])('ACM may issue with %s', async (_, records) =>
  expect(await findingsWith(records)).toEqual([
    { subject: 'CAA perf.example.net', verdict: 'ok', detail: 'ACM may issue certificates for all 2 names' },
  ]),
);

test('a parent domain that allows only other CAs is reported once', async () =>
  expect(await findingsWith({ 'perf.example.net': [], 'example.net': ['0 issue letsencrypt.org'] })).toEqual([
    {
      subject: 'CAA example.net',
      verdict: 'fault',
      detail: 'allows only "letsencrypt.org", so ACM cannot issue our certificates',
      remedy: 'add the CAA record 0 issue "amazon.com" to example.net',
    },
  ]));

test.each<[string, readonly string[] | 'SERVFAIL', string]>([
  ['a ban of all CAs', ['0 issue ;'], 'fault'],
  ['an unknown critical property', ['0 issue amazon.com', '128 future x'], 'fault'],
  ['a restriction to one account', ['0 issue amazon.com; accounturi=https://example.net/1'], 'cannot-tell'],
  ['a failing name server', 'SERVFAIL', 'cannot-tell'],
])('%s at an alternative name is reported', async (_, records, verdict) =>
  expect(await findingsWith({ 'tokens.perf.example.net': records })).toMatchObject([
    { subject: 'CAA tokens.perf.example.net', verdict },
  ]),
);

test("a single instance needs Let's Encrypt, not ACM", async () => {
  const box = europeanEnvironment({ shape: { oneMachine: { instanceType: 't4g.small', volumeGiB: 10 } } });
  expect(await findingsWith({ 'example.net': ['0 issue amazon.com'] }, box)).toMatchObject([
    { verdict: 'fault', remedy: 'add the CAA record 0 issue "letsencrypt.org" to example.net' },
  ]);
});

/**
 * Tests `picl-idp logs` on an environment against moto: the SSM tunnel, request signing and AWS-only APIs. A local port
 * forwarder replaces the Session Manager plugin.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { EC2Client, RunInstancesCommand } from '@aws-sdk/client-ec2';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createCa, createNodeCertificate } from '../../app/platform/certificates/certificates.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../tools/moto/moto.ts';
import { type AwsApi, startAwsApi } from '../support/aws-api.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { type SearchDomain, startSearchDomain } from '../support/cli/search-domain.ts';
import { tempDir } from '../support/temp-dir.ts';

const ACCOUNT = '333333333333';
const REGION = 'us-east-1';
const HOST = 'search.internal.idp.example.org';
const TEST_TIMEOUT_MS = 120_000;
const LINE = { time: '2026-12-22T10:15:00.000Z', role: 'webhead', level: 40, errno: 201, msg: 'unavailable' };
const POLICY = '/_plugins/_ism/policies/picl-idp-lines';

const PLUGIN = `#!/usr/bin/env node
const { connect, createServer } = require('node:net');
const { appendFileSync } = require('node:fs');
const [variable, region, operation, profile, request, endpoint] = process.argv.slice(2);
const told = { session: JSON.parse(process.env[variable]), region, operation, profile, request: JSON.parse(request), endpoint };
appendFileSync(process.env.TEST_SESSIONS, JSON.stringify(told) + '\\n');
createServer((near) => {
  const far = connect(Number(process.env.TEST_SEARCH_PORT), '127.0.0.1');
  for (const socket of [near, far]) socket.on('error', () => undefined);
  near.pipe(far).pipe(near);
}).listen(Number(told.request.Parameters.localPortNumber[0]), '127.0.0.1');
process.on('SIGINT', () => {
  appendFileSync(process.env.TEST_SESSIONS, '"ended"\\n');
  process.exit(0);
});
`;

const folder = tempDir();
let moto: Moto;
let aws: AwsApi;
let domain: SearchDomain;
let instanceId: string | undefined;

beforeAll(async () => {
  const ca = await createCa('search', Date.now());
  const names = { address: '127.0.0.1', domainNames: [HOST] } as const;
  domain = await startSearchDomain(await createNodeCertificate(ca, names, Date.now()), LINE);
  writeFileSync(join(folder, 'authority.pem'), ca.certificatePem);
  writeFileSync(join(folder, 'session-manager-plugin'), PLUGIN, { mode: 0o755 });
  moto = await startMoto({ accountId: ACCOUNT });
  aws = await startAwsApi(moto, {
    'ssm:StartSession': () => ({ SessionId: 'operator-1', TokenValue: 'AAEAA', StreamUrl: 'wss://localhost/1' }),
    'ssm:TerminateSession': () => ({}),
  });
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  domain?.close();
  aws?.stop();
  await moto?.stop();
});

const logs = (...parameters: readonly string[]) =>
  piclIdp(['logs', ...parameters], {
    ...aws.env,
    PATH: [folder, process.env['PATH']].join(delimiter),
    NODE_EXTRA_CA_CERTS: join(folder, 'authority.pem'),
    TEST_SEARCH_PORT: String(domain.port),
    TEST_SESSIONS: join(folder, 'sessions'),
  });

test(
  'fails with a clear error if no log router is running',
  async () =>
    expect(await logs('find', 'prod')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`no log router of prod is running in ${REGION}`),
    }),
  TEST_TIMEOUT_MS,
);

test(
  'logs find tunnels through a log router and closes the session afterwards',
  async () => {
    instanceId = await startRouter();
    expect(await logs('find', 'prod', '--errno', '201', '--since', '2026-12-22')).toEqual({
      code: 0,
      stdout: '2026-12-22 10:15:00.000 webhead WARN unavailable errno=201\n',
      stderr: '',
    });
    const recorded = readFileSync(join(folder, 'sessions'), 'utf8').trim().split('\n');
    const request = {
      Target: instanceId,
      DocumentName: 'AWS-StartPortForwardingSessionToRemoteHost',
      Parameters: { host: [HOST], portNumber: ['443'], localPortNumber: [expect.stringMatching(/^\d+$/)] },
    };
    expect(recorded.map((line) => JSON.parse(line))).toEqual([
      {
        session: { SessionId: 'operator-1', TokenValue: 'AAEAA', StreamUrl: expect.stringMatching(/^wss:/) },
        region: REGION,
        operation: 'StartSession',
        profile: '',
        request,
        endpoint: `https://ssm.${REGION}.amazonaws.com`,
      },
      'ended',
    ]);
    expect(aws.parametersOf('StartSession')).toEqual([request]);
    expect(aws.parametersOf('TerminateSession')).toEqual([{ SessionId: 'operator-1' }]);
  },
  TEST_TIMEOUT_MS,
);

test(
  'logs init writes the template last, is idempotent, and applies a changed policy to existing indices',
  async () => {
    const before = domain.asked.length;
    expect((await logs('init', 'prod')).stdout).toBe(
      'lines are kept for 14 days: created\nsearches and dashboard: created\nfields of lines: created\n',
    );
    const written = domain.asked.slice(before).filter(({ method }) => method !== 'GET');
    expect(written.map(({ method, path }) => `${method} ${path}`)).toEqual([
      `PUT ${POLICY}`,
      'POST /_plugins/_ism/add/picl-idp-lines-2026.12.22',
      'POST /_dashboards/api/saved_objects/_bulk_create?overwrite=true',
      'POST /_dashboards/api/saved_objects/_bulk_create?overwrite=true',
      'PUT /_index_template/picl-idp-lines',
      'PUT /picl-idp-lines/_mapping',
    ]);
    // Dashboards rejects requests without this header.
    expect(written.find(({ path }) => path.startsWith('/_dashboards'))?.headers['osd-xsrf']).toBe('true');
    expect((await logs('init', 'prod', '--json')).stdout).toBe(
      `${JSON.stringify({ environment: 'prod', 'lines are kept for 14 days': 'already', 'searches and dashboard': 'already', 'fields of lines': 'already' })}\n`,
    );
    domain.stored.set(POLICY, { policy: { description: 'of an earlier release' }, _seq_no: 7, _primary_term: 1 });
    expect((await logs('init', 'prod')).stdout).toContain('14 days: changed\n');
    const paths = domain.asked.map(({ path }) => path);
    expect(paths).toContain(`${POLICY}?if_seq_no=7&if_primary_term=1`);
    expect(paths).toContain('/_plugins/_ism/change_policy/picl-idp-lines-2026.12.22');
  },
  TEST_TIMEOUT_MS,
);

test(
  'logs init warns about a rejected saved object, still writes the template, and tries again next time',
  async () => {
    for (const path of domain.stored.keys())
      if (/^\/_(dashboards|index_template)/.test(path)) domain.stored.delete(path);
    domain.rejectedTypes.add('index-pattern');
    expect(await logs('init', 'prod')).toEqual({
      code: 0,
      stdout: expect.stringContaining('searches and dashboard: failed\nfields of lines: created\n'),
      stderr: expect.stringMatching(/^warning: .* rejected index-pattern \S+ \(Unsupported type\)/),
    });
    domain.rejectedTypes.clear();
    expect((await logs('init', 'prod')).stdout).toContain('searches and dashboard: created\n');
  },
  TEST_TIMEOUT_MS,
);

test(
  'logs search sends a raw request and prints the response',
  async () => {
    domain.stored.set('/_cat/indices', { 'picl-idp-lines-2026.12.22': 'green' });
    expect(await logs('search', 'prod', 'GET', '_cat/indices?s=store.size:desc')).toEqual({
      code: 0,
      stdout: '{\n  "picl-idp-lines-2026.12.22": "green"\n}\n',
      stderr: '',
    });
    expect(domain.asked.at(-1)).toMatchObject({ method: 'GET', path: '/_cat/indices?s=store.size:desc' });
  },
  TEST_TIMEOUT_MS,
);

test("every request is signed with the operator's credentials for the domain's host name", () => {
  for (const { headers } of domain.asked) {
    expect(headers['host']).toBe(HOST);
    expect(headers['authorization']).toMatch(
      new RegExp(`^AWS4-HMAC-SHA256 Credential=\\w+/\\d{8}/${REGION}/es/aws4_request, SignedHeaders=\\S*host;`),
    );
  }
});

async function startRouter(): Promise<string | undefined> {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = moto.environment;
  const client = new EC2Client({ region: REGION, endpoint: moto.url, credentials: { accessKeyId, secretAccessKey } });
  const Tags = [{ Key: 'Name', Value: 'prod log-router-1' }];
  const counts = { MinCount: 1, MaxCount: 1 };
  const { Instances: [started] = [] } = await client.send(
    new RunInstancesCommand({
      ...counts,
      ImageId: 'ami-12c6146b',
      InstanceType: 't3.micro',
      TagSpecifications: [{ ResourceType: 'instance', Tags }],
    }),
  );
  client.destroy();
  return started?.InstanceId;
}

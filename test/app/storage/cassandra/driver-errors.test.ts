/** Tests the diagnosis and suggested fix for driver, TLS and socket errors. */

import { createRequire } from 'node:module';
import { expect, test } from '@jest/globals';
import cassandra from 'cassandra-driver';
import { SecretUnavailable } from '../../../../app/platform/settings/secrets.ts';
import {
  causeOf,
  type DriverNodeState,
  diagnoseDriverError,
  mayHaveApplied,
} from '../../../../app/storage/cassandra/driver-errors.ts';
import { cassandraUnavailable, findCassandraFailure } from '../../../../app/storage/cassandra/errors.ts';
import { SchemaRefused } from '../../../../app/storage/cassandra/schema-version.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

const { errors } = cassandra;
const refusedConnection = new Error('connect ECONNREFUSED 10.0.0.2:9042');
const NODES: readonly DriverNodeState[] = [
  { address: '10.0.0.1', isUp: true },
  { address: '10.0.0.2', isUp: false, reason: refusedConnection },
  { address: '10.0.0.3', isUp: false },
];

const diagnose = (error: unknown, nodes = NODES) =>
  diagnoseDriverError(error, {
    dataCentre: 'us-east-1',
    roleSecret: 'secretsmanager:picl-idp/prod/ring-role/webhead',
    nodes,
  });
const noNode = (reasons: Record<string, unknown>) => new errors.NoHostAvailableError(reasons);
const withCode = (code: string, fields: object = {}) => Object.assign(new Error('of TLS'), { code, ...fields });
const response = (code: number, fields: object = {}) =>
  Object.assign(new errors.ResponseError(code, 'told by the ring'), fields);

test('reports the required replicas and node states when there is no local quorum', () => {
  expect(diagnose(response(0x1000, { consistencies: 6, required: 2, alive: 1 }))).toEqual({
    kind: 'half-up',
    what: 'too few Cassandra nodes are up in us-east-1 (2 needed, 1 alive); node states: 10.0.0.1 up, 10.0.0.2 down (connect ECONNREFUSED 10.0.0.2:9042), 10.0.0.3 down',
    remedy: 'start the nodes that are down; run cassandra-node status on each to find the cause',
  });
});

test('reports an unreachable region and suggests a fence', () => {
  const diagnosis = diagnose(response(0x1000, { consistencies: 7, required: 2, alive: 0 }));
  expect(diagnosis).toMatchObject({ kind: 'other-region', what: expect.stringContaining('told by the ring') });
  expect(diagnosis?.remedy).toContain('picl-idp region fence REGION');
});

test.each([
  [
    'an unknown data center',
    new errors.ArgumentError(
      "localDataCenter was configured as 'us-east-1', but only found hosts in data centers: [eu-west-1, eu-west-2]",
    ),
    {
      kind: 'data-centre',
      what: 'the cluster has no data center us-east-1, only eu-west-1, eu-west-2',
      remedy: "set CASSANDRA_DATA_CENTRE to this region's data center",
    },
  ],
  [
    'an untrusted CA',
    withCode('SELF_SIGNED_CERT_IN_CHAIN'),
    {
      kind: 'authority',
      what: 'the CA in secretsmanager:picl-idp/prod/ring-role/webhead did not sign the certificate of Cassandra node 10.0.0.1 (SELF_SIGNED_CERT_IN_CHAIN)',
      remedy: 'authorityPem in that secret must be the certificate from the secret ring-authority/clients',
    },
  ],
  [
    'a certificate that has expired',
    withCode('CERT_HAS_EXPIRED'),
    {
      kind: 'certificate',
      what: 'the certificate of Cassandra node 10.0.0.1 has expired or is not yet valid (CERT_HAS_EXPIRED)',
      remedy: 'renew the certificate or its CA, and check the clocks of both hosts',
    },
  ],
  [
    'a port without TLS',
    withCode('ERR_SSL_WRONG_VERSION_NUMBER'),
    {
      kind: 'certificate',
      what: 'the TLS connection to 10.0.0.1 failed (ERR_SSL_WRONG_VERSION_NUMBER)',
      remedy: 'set CASSANDRA_PORT to the port for CQL over TLS',
    },
  ],
  [
    "a load balancer's address",
    withCode('ERR_TLS_CERT_ALTNAME_INVALID', { cert: { subjectaltname: 'IP Address:10.0.0.9' } }),
    {
      kind: 'address',
      what: 'the Cassandra node reached at 10.0.0.1 has the address 10.0.0.9',
      remedy: "list the nodes' own addresses in CASSANDRA_CONTACT_POINTS, not a load balancer",
    },
  ],
  [
    'a wrong password',
    new errors.AuthenticationError('Provided username webhead and/or password are incorrect'),
    {
      kind: 'login',
      what: 'Cassandra rejected the credentials in secretsmanager:picl-idp/prod/ring-role/webhead: Provided username webhead and/or password are incorrect',
      remedy:
        "run picl-idp cluster init to set the role's password from that secret; services then reconnect automatically",
    },
  ],
  [
    'a missing quorum for authentication',
    new errors.AuthenticationError('Unable to perform authentication: Cannot achieve consistency level LOCAL_QUORUM'),
    {
      kind: 'half-up',
      what: 'Cassandra cannot verify credentials: Unable to perform authentication: Cannot achieve consistency level LOCAL_QUORUM; node states: 10.0.0.1 up, 10.0.0.2 down (connect ECONNREFUSED 10.0.0.2:9042), 10.0.0.3 down',
      remedy: 'start the nodes that are down; picl-idp cluster init replicates the credentials to each data center',
    },
  ],
])("reports %s in preference to another node's connection error", (_name, reason, diagnosis) => {
  expect(diagnose(noNode({ '10.0.0.2:9042': refusedConnection, '10.0.0.1:9042': reason }))).toEqual(diagnosis);
});

test('does not report missing permissions when authorization lacks a quorum', () => {
  const message = 'Unable to perform authorization of permissions: Cannot achieve consistency level LOCAL_QUORUM';
  expect(diagnose(new errors.ResponseError(0x2100, message))).toMatchObject({
    kind: 'half-up',
    what: expect.stringContaining(`Cassandra cannot verify credentials: ${message}; node states: 10.0.0.1 up`),
  });
});

test('detects a changed password from reconnection errors', () => {
  const reason = new errors.AuthenticationError('Provided username webhead and/or password are incorrect');
  expect(diagnose(noNode({}), [{ address: '10.0.0.1', isUp: false, reason }])?.kind).toBe('login');
});

test("lists each node's error when the cluster is unreachable", () => {
  expect(diagnose(noNode({ '10.0.0.3:9042': new Error('Connection timeout') }), NODES.slice(1))).toMatchObject({
    kind: 'unreachable',
    what: 'no Cassandra node responds in us-east-1: 10.0.0.2 down (connect ECONNREFUSED 10.0.0.2:9042), 10.0.0.3 down (Connection timeout)',
  });
});

test("preserves a schema error's problem and fix, even if they contain colons", () => {
  const refused = { what: "the ring's schema is behind: it lacks 0002-x", remedy: 'by CQL: restore it' };
  expect(diagnose(new SchemaRefused(refused))).toEqual({ kind: 'schema', ...refused });
});

test('reports an unreadable secret', () => {
  expect(diagnose(new SecretUnavailable('secret file /x has mode 644, allowed: 600 or 400'))).toMatchObject({
    kind: 'secret',
    what: 'secret file /x has mode 644, allowed: 600 or 400',
  });
});

test('reports a full disk, although Cassandra uses the error code Invalid', () => {
  const message =
    'Guardrail replica_disk_usage violated: Write request failed because disk usage exceeds failure threshold';
  const refused = new errors.ResponseError(0x2200, message);
  expect(diagnose(refused)).toMatchObject({ kind: 'full', what: expect.stringContaining(message) });
  expect(mayHaveApplied(refused, { isConditional: false })).toBe(false);
});

test('does not suggest a fence for a failure at consistency ALL', () => {
  const diagnosis = diagnose(response(0x1000, { consistencies: 5, required: 7, alive: 6 }));
  expect(diagnosis).toMatchObject({ kind: 'other-region', remedy: expect.not.stringContaining('fence') });
});

test('returns undefined for programming errors', () => {
  expect(
    [new TypeError('x'), response(0x2000), response(0x2200), 'x', undefined].map((error) => diagnose(error)),
  ).toEqual(Array(5).fill(undefined));
});

test('finds the diagnosis through error causes, and keeps addresses out of the public reason', () => {
  const diagnosis = {
    kind: 'unreachable',
    what: 'no Cassandra node responds: 10.0.0.1 down',
    remedy: 'start it',
  } as const;
  const thrown = cassandraUnavailable(diagnosis, { outcomeUnknown: true });
  expect(thrown).toMatchObject({
    message: 'no Cassandra node responds: 10.0.0.1 down: start it',
    publicReason: 'no Cassandra node responds: see the log, and picl-idp doctor',
    outcomeUnknown: true,
  });
  expect(findCassandraFailure(new Error('around it', { cause: thrown }))).toBe(diagnosis);
  expect([new StoreUnavailable('full'), new Error('x'), 'x'].map(findCassandraFailure)).toEqual(
    Array(3).fill(undefined),
  );
});

test("logs the first node's error instead of the driver's combined message", () => {
  expect(causeOf(noNode({ '10.0.0.2:9042': refusedConnection }))).toBe(refusedConnection);
  const error = response(0x1100);
  expect([causeOf(error), causeOf(undefined)]).toEqual([error, undefined]);
});

test('a node without an open connection is an outage that applied nothing, not a bug', async () => {
  // The error has no code, so take it from the driver, in case a new version rewords it.
  const pool = createRequire(`${process.cwd()}/`)('cassandra-driver/lib/host-connection-pool.js').prototype;
  const borrow = async () => pool.borrowConnection.call({ connections: [] });
  const error = await borrow().catch((thrown) => thrown);
  expect(diagnose(error)).toMatchObject({ kind: 'slow', what: expect.stringContaining('no open connection') });
  expect(mayHaveApplied(error, { isConditional: true })).toBe(false);
});

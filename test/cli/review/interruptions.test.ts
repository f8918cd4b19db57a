/** The review says which changes interrupt service, and for whom. */

import { expect, test } from '@jest/globals';
import { findInterruptions } from '../../../cli/review/interruptions.ts';
import { editedStack, environmentStacks } from './support/edited-stacks.ts';
import { NO_SOURCES, ONE_FILE, reviewText } from './support/review-text.ts';

const MYSQL = 'mysqltest-us-east-1-mysql';

test.each([
  [MYSQL, 'db.r7g.large', 'db.r7g.xlarge', /DBInstanceClass in us-east-1\. .*every region get 503/],
  [MYSQL, /"EngineVersion":"[^"]+/g, '$&1', /^Aurora restarts to change its EngineVersion/],
  [
    MYSQL,
    '"sql_mode"',
    '"binlog_format":"ROW","sql_mode"',
    /binlog_format.*reboot-db-instance --region us-east-1 --db-instance-identifier \S+-1`.*-2`/,
  ],
  ['dev-us-east-1-box', 'BOX_PORT=9000', 'BOX_PORT=9001', /No user can sign in/],
  ['prod-us-east-1-services', 'internet-facing', 'internal', /A load balancer of the services stack is replaced/],
  ['prod-us-east-1-network', '"AllocationId":', '"PrivateIpAddress":"10.0.0.9","AllocationId":', /A NAT gateway.*push/],
  ['loadtest-us-east-1-logs', /\w+\.\w+\.search/g, 'r7g.xlarge.search', /only OpenSearch node.*Users are not affected/],
  [
    'mysqltest-us-east-1-services',
    'DBWRITER_STORE=mysql',
    'DBWRITER_STORE=cassandra',
    /move from mysql to cassandra.*503/,
  ],
])('in %s, %s -> %s interrupts service', (name, from, to, expected) => {
  const texts = findInterruptions(editedStack(name, from, to)).map(({ what, effect }) => `${what} ${effect}`);
  expect(texts.join('\n')).toMatch(expected);
});

test.each([
  ['prod-us-east-1-syncdb', 'db.r7g.large', 'db.r7g.xlarge'],
  ['mysqltest-us-east-1-syncdb', /"EngineVersion":"[^"]+/g, '$&1'],
  ['prod-us-east-1-syncdb', '"sql_mode"', '"binlog_format":"ROW","sql_mode"'],
  ['prod-us-east-1-sync', 'internet-facing', 'internal'],
])('in %s, %s -> %s interrupts only Sync', (name, from, to) => {
  const effects = new Set(findInterruptions(editedStack(name, from, to)).map(({ effect }) => effect));
  expect([...effects]).toEqual([expect.stringMatching(/Sync pauses .* Accounts are not affected\.$/)]);
});

test('a dynamic parameter, a rolling release and a first deploy interrupt nothing', () => {
  const prod = environmentStacks('prod');
  expect(findInterruptions(editedStack(MYSQL, /"max_connections":"\d+/g, '$&0'))).toEqual([]);
  expect(findInterruptions({ before: prod, after: prod }, { hasNewImages: true })).toEqual([]);
  expect(findInterruptions({ before: [], after: environmentStacks('dev') }, { hasNewImages: true })).toEqual([]);
});

test('a release of code alone interrupts a box', () => {
  const dev = environmentStacks('dev');
  expect(reviewText(dev, dev, { ...NO_SOURCES, programs: ONE_FILE })).toContain('**Service is interrupted in dev.**');
  expect(findInterruptions({ before: dev, after: dev })).toEqual([]);
});

test('removing a MySQL region warns about the writer', () => {
  const before = environmentStacks('mysqltest');
  expect(findInterruptions({ before, after: before.filter(({ region }) => region === 'us-east-1') })).toEqual([
    { environment: 'mysqltest', what: 'Service ends in us-west-2.', effect: expect.stringContaining('MySQL writer') },
  ]);
});

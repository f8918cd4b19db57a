/** Tests the detection of policy ARNs that point to nonexistent resources. */

import { expect, test } from '@jest/globals';
import type { Properties, TemplateValue } from '../../../cli/topology/assembly.ts';
import { findDanglingArns } from '../../../tools/trial/dangling-arns.ts';
import { createResourceRegistry } from '../../../tools/trial/resource-registry.ts';
import { stackWith } from '../../support/stack-with.ts';

const registry = createResourceRegistry();
created('AWS::SQS::Queue', 'https://sqs/mails', { QueueName: 'mails' });
created('AWS::SecretsManager::Secret', 'arn:secret', {
  Name: 'idp/key-set',
  ReplicaRegions: [{ Region: 'us-west-2' }],
});
created('AWS::Logs::LogGroup', '/idp/errors', { LogGroupName: '/idp/errors' });

const findDangling = (...resources: readonly TemplateValue[]) =>
  findDanglingArns({ declared: { Statement: [{ Resource: resources }] } }, registry);

test('accepts the ARNs of an existing queue, secret, secret replica and log group', () =>
  expect(
    findDangling(
      'arn:aws:sqs:eu-west-1:222222222222:mails',
      'arn:aws:secretsmanager:eu-west-1:222222222222:secret:idp/key-set-??????',
      'arn:aws:secretsmanager:us-west-2:222222222222:secret:idp/key-set-??????',
      'arn:aws:logs:eu-west-1:222222222222:log-group:/idp/errors:*',
    ),
  ).toEqual([]));

test('reports an unknown name with its path', () =>
  expect(findDangling('arn:aws:sqs:eu-west-1:222222222222:mails', 'arn:aws:sqs:eu-west-1:222222222222:mail')).toEqual([
    { path: 'Statement.0.Resource.1', declared: 'arn:aws:sqs:eu-west-1:222222222222:mail', actual: undefined },
  ]));

test('reports an ARN in the wrong region, including inside a JSON string', () => {
  const arn = 'arn:aws:secretsmanager:us-east-1:222222222222:secret:idp/key-set-??????';
  expect(findDangling(JSON.stringify({ Resource: arn })).map(({ declared }) => declared)).toEqual([arn]);
});

test('ignores wildcards and services with generated IDs', () =>
  expect(
    findDangling('arn:aws:sqs:eu-west-1:222222222222:*', 'arn:aws:ec2:eu-west-1:222222222222:volume/vol-1'),
  ).toEqual([]));

function created(type: string, physicalId: string, declared: Properties): void {
  const resource = { Type: type };
  const place = { stack: stackWith('test', {}), id: physicalId, resource };
  registry.add({ ...place, coverage: 'made', physicalId, attributes: {}, declared });
}

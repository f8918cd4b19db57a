/** Tests the dependency order of stacks and resources. */

import { expect, test } from '@jest/globals';
import { resourcesInOrder, stacksInOrder } from '../../../tools/trial/order.ts';
import { stackWith } from '../../support/stack-with.ts';

test('sorts stacks after their dependencies, and ignores dependencies outside the set', () => {
  const services = stackWith('services', {}, { dependencies: ['network', 'stack-of-another-environment'] });
  const network = stackWith('network', {}, { dependencies: ['lifetime'] });
  const order = stacksInOrder([services, network, stackWith('lifetime', {})]).map(({ name }) => name);
  expect(order).toEqual(['lifetime', 'network', 'services']);
});

test('sorts resources by Ref, Fn::GetAtt, Fn::Sub and DependsOn', () => {
  const { template } = stackWith('network', {
    Route: { Type: 'AWS::EC2::Route', Properties: { RouteTableId: { Ref: 'Table' } }, DependsOn: 'Attachment' },
    Attachment: { Type: 'AWS::EC2::VPCGatewayAttachment', Properties: { VpcId: { 'Fn::GetAtt': ['Vpc', 'VpcId'] } } },
    // biome-ignore lint/suspicious/noTemplateCurlyInString: it is a placeholder of CloudFormation
    Table: { Type: 'AWS::EC2::RouteTable', Properties: { VpcId: { 'Fn::Sub': '${Vpc.VpcId}' } } },
    Vpc: { Type: 'AWS::EC2::VPC' },
  });
  expect(resourcesInOrder(template)).toEqual(['Vpc', 'Attachment', 'Table', 'Route']);
});

test('rejects a circular dependency and shows the cycle', () => {
  const { template } = stackWith('network', {
    One: { Type: 'AWS::EC2::SecurityGroup', Properties: { GroupDescription: { Ref: 'Other' } } },
    Other: { Type: 'AWS::EC2::SecurityGroup', DependsOn: ['One'] },
  });
  expect(() => resourcesInOrder(template)).toThrow('circular dependency: One -> Other -> One');
});

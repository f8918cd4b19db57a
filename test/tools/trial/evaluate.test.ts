/** Tests the evaluation of CloudFormation intrinsic functions. */

import { expect, test } from '@jest/globals';
import type { TemplateValue } from '../../../cli/topology/assembly.ts';
import { evaluate, type Scope } from '../../../tools/trial/evaluate.ts';

/** A stack with one VPC, in which the condition `IsProd` is false. */
const scope: Scope = {
  ref: (name) => {
    if (name === 'AWS::Region') return 'us-east-1';
    if (name === 'Vpc') return 'vpc-1';
    throw new RangeError(`refers to ${name}`);
  },
  attribute: (id, name) => `${id}'s ${name}`,
  exported: (name) => `exported as ${name}`,
  output: ({ stackName, region, outputName }) => `${outputName} of ${stackName} in ${region ?? 'this region'}`,
  condition: (name) => {
    if (name !== 'IsProd') throw new RangeError(`refers to the condition ${name}`);
    return { 'Fn::Equals': [{ Ref: 'AWS::Region' }, 'eu-west-1'] };
  },
};

// biome-ignore-start lint/suspicious/noTemplateCurlyInString: they are placeholders of CloudFormation
const CASES: readonly (readonly [name: string, value: TemplateValue, expected: TemplateValue])[] = [
  ['a literal', { Size: 10, Encrypted: true }, { Size: 10, Encrypted: true }],
  ['a nested Ref', { Networks: [{ Id: { Ref: 'Vpc' } }] }, { Networks: [{ Id: 'vpc-1' }] }],
  ['an attribute', { 'Fn::GetAtt': ['Zone', 'Id'] }, "Zone's Id"],
  ['an attribute with dots in its name', { 'Fn::GetAtt': 'Search.Endpoint.Address' }, "Search's Endpoint.Address"],
  ['an import', { 'Fn::ImportValue': 'network:Vpc' }, 'exported as network:Vpc'],
  [
    'an output of another region',
    { 'Fn::GetStackOutput': { StackName: 'peering', Region: 'us-west-2', OutputName: 'Link' } },
    'Link of peering in us-west-2',
  ],
  ['Fn::Join', { 'Fn::Join': ['/', ['a', { Ref: 'Vpc' }]] }, 'a/vpc-1'],
  [
    'Fn::Sub',
    { 'Fn::Sub': '${Vpc} in ${AWS::Region}: ${Zone.Id}, ${!Literal}' },
    "vpc-1 in us-east-1: Zone's Id, ${Literal}",
  ],
  ['Fn::Sub with a variable map', { 'Fn::Sub': ['${Name}', { Name: { Ref: 'Vpc' } }] }, 'vpc-1'],
  ['Fn::Select', { 'Fn::Select': [1, ['a', { Ref: 'Vpc' }]] }, 'vpc-1'],
  ['Fn::Split', { 'Fn::Select': ['0', { 'Fn::Split': ['-', { Ref: 'Vpc' }] }] }, 'vpc'],
  ['Fn::Base64', { 'Fn::Base64': { 'Fn::Join': ['', ['#!/bin/sh\n', { Ref: 'Vpc' }]] } }, 'IyEvYmluL3NoCnZwYy0x'],
  ['Fn::If', { 'Fn::If': ['IsProd', 'large', 'small'] }, 'small'],
  [
    'AWS::NoValue removes the property',
    { Size: 10, Iops: { 'Fn::If': ['IsProd', 3000, { Ref: 'AWS::NoValue' }] } },
    { Size: 10 },
  ],
  [
    "a policy's Condition is left unchanged",
    { Effect: 'Allow', Condition: { Bool: { 'aws:SecureTransport': 'false' } } },
    { Effect: 'Allow', Condition: { Bool: { 'aws:SecureTransport': 'false' } } },
  ],
];
// biome-ignore-end lint/suspicious/noTemplateCurlyInString: as above

test.each(CASES)('%s', (_, value, expected) => expect(evaluate(value, scope)).toEqual(expected));

test.each([
  ['an unresolved Ref', { Ref: 'Missing' }, 'refers to Missing'],
  ['an index out of range', { 'Fn::Select': [2, ['a', 'b']] }, 'Fn::Select: got 2, allowed: 0 to 1'],
  ['an undefined condition', { 'Fn::If': ['IsDev', 1, 2] }, 'refers to the condition IsDev'],
  [
    'an unsupported function',
    { 'Fn::Cidr': ['10.0.0.0/16', 2, 8] },
    /^function: got Fn::Cidr, allowed: Ref, Fn::GetAtt, /,
  ],
])('rejects %s', (_, value, message) => expect(() => evaluate(value, scope)).toThrow(message));

/** Evaluates the permissions boundary, and the deploy policy that requires it. */

import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import {
  BOUNDARY_FILE,
  boundaryFiles,
  boundaryRequirement,
  boundaryStatements,
  rolesByBoundary,
} from '../../../cli/account-setup/boundary.ts';
import { DEPLOY_POLICY_CHARACTERS_MAX, deployPolicy } from '../../../cli/account-setup/deploy-policy.ts';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { policy } from '../../../lib/model/policy.ts';
import { parseStatements } from '../../../tools/rehearse/aws/policy.ts';
import { access, administrator, policiesIn } from '../../support/iam.ts';
import { hardenedStacks, projectStacks } from '../../support/topology/assembly.ts';
import { changedStacks, resourceIn } from '../../support/topology/changed.ts';

const ACCOUNT = '333333333333';
const BOUNDARY = `arn:aws:iam::${ACCOUNT}:policy/picl-idp-boundary`;
const ROLE = `arn:aws:iam::${ACCOUNT}:role/hardened-us-east-1-services-Role`;
const stacks = hardenedStacks();
const inAccount = stacks.filter(({ account }) => account === ACCOUNT);
const asPolicy = (Statement: unknown) => parseStatements(JSON.stringify({ Statement }));
const boundedAdministrator = (from = stacks) => ({
  ...administrator(ACCOUNT),
  boundary: asPolicy(boundaryStatements(from)),
});

test(`${BOUNDARY_FILE} matches regions/: npm run docs updates it`, () => {
  const text = existsSync(BOUNDARY_FILE) ? readFileSync(BOUNDARY_FILE, 'utf8') : undefined;
  expect(text).toBe(boundaryFiles(projectStacks())[BOUNDARY_FILE]);
});

test('every role has the boundary, including those that bake images', () => {
  const { bounded, unbounded } = rolesByBoundary(stacks);
  expect(unbounded.map(({ id }) => id)).toEqual([]);
  expect(bounded.some(({ stack }) => stack.name === 'release-us-east-1')).toBe(true);
});

test('the boundary, and the deploy policy that requires it, fit into managed policies', () => {
  const required = [...deployPolicy(inAccount).Statement, ...boundaryRequirement(ACCOUNT)];
  for (const Statement of [boundaryStatements(stacks), required])
    expect(JSON.stringify({ ...policy([]), Statement }).length).toBeLessThanOrEqual(DEPLOY_POLICY_CHARACTERS_MAX);
});

describe('the boundary', () => {
  test('allows all that the roles of the templates are granted', () => {
    const caller = boundedAdministrator();
    const verdicts = ['hardened', 'hardenedbox', undefined].flatMap((name) => {
      const own = stacks.filter(({ environment }) => environment === name);
      const grants = rolesByBoundary(own).bounded.flatMap((role) => policiesIn(own).callerOf(role).identity);
      return grants
        .filter(({ Effect }) => Effect === 'Allow')
        .flatMap(({ Action, Resource }) =>
          [Action].flat().flatMap((action) =>
            [Resource].flat().map((arn) => {
              const context = { 'aws:ResourceAccount': ACCOUNT };
              return `${action} ${arn} ${access(caller, String(action), String(arn), { context })}`;
            }),
          ),
        );
    });
    expect(verdicts.length).toBeGreaterThan(100);
    expect(verdicts.filter((verdict) => verdict.includes(' by '))).toEqual([]);
  });

  test.each([
    ['iam:CreateUser', '*', 'denied by boundary'],
    ['iam:CreatePolicyVersion', BOUNDARY, 'denied by boundary'],
    ['sts:AssumeRole', `arn:aws:iam::${ACCOUNT}:role/admin`, 'denied by boundary'],
    ['ssm:SendCommand', '*', 'denied by boundary'],
    ['lambda:UpdateFunctionCode', '*', 'not allowed by boundary'],
    ['ec2:RunInstances', '*', 'not allowed by boundary'],
    ['backup:DeleteRecoveryPoint', '*', 'not allowed by boundary'],
    ['s3:GetObject', 'arn:aws:s3:::payroll/2026', 'not allowed by boundary'],
    [
      'secretsmanager:GetSecretValue',
      `arn:aws:secretsmanager:us-east-1:${ACCOUNT}:secret:payroll-AbCdEf`,
      'not allowed by boundary',
    ],
  ])('keeps a role with every permission from %s', (action, resource, verdict) =>
    expect(access(boundedAdministrator(), action, resource)).toBe(verdict),
  );

  test('denies IAM actions even if a template asks for them', () => {
    const withRole = (properties: object) =>
      changedStacks(stacksOf(stacks, 'hardened'), 'hardened-us-east-1-services', (template) => {
        Object.assign(resourceIn(template, 'AWS::IAM::Role', 'Webhead').Properties, properties);
      });
    const Policies = [{ PolicyDocument: { Statement: [{ Effect: 'Allow', Action: '*', Resource: '*' }] } }];
    expect(access(boundedAdministrator(withRole({ Policies })), 'iam:CreateUser', '*')).toBe('denied by boundary');
  });
});

describe('with the requirement, CloudFormation', () => {
  const identity = asPolicy([...deployPolicy(inAccount).Statement, ...boundaryRequirement(ACCOUNT)]);
  const verdict = (action: string, resource: string, boundary?: string) =>
    access({ ...administrator(ACCOUNT), identity }, action, resource, {
      context: {
        'aws:RequestedRegion': 'us-east-1',
        'iam:PermissionsBoundary': boundary,
        'iam:PassedToService': 'ec2.amazonaws.com',
        'iam:PolicyARN': 'arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore',
      },
    });

  test.each(['CreateRole', 'PutRolePolicy', 'AttachRolePolicy', 'PutRolePermissionsBoundary'])(
    'may call %s only with our boundary',
    (name) => {
      expect(verdict(`iam:${name}`, ROLE, BOUNDARY)).toBe('allowed');
      expect(verdict(`iam:${name}`, ROLE)).toBe('denied by identity');
      expect(verdict(`iam:${name}`, ROLE, 'arn:aws:iam::aws:policy/AdministratorAccess')).toBe('denied by identity');
    },
  );

  test('can neither remove nor change the boundary, nor use a role outside the stacks', () => {
    expect(verdict('iam:DeleteRolePermissionsBoundary', ROLE, BOUNDARY)).toBe('denied by identity');
    expect(verdict('iam:DeleteRole', ROLE, BOUNDARY)).toBe('allowed');
    expect(verdict('iam:CreatePolicyVersion', BOUNDARY)).toBe('not allowed by identity');
    for (const action of ['iam:PassRole', 'iam:UpdateAssumeRolePolicy', 'sts:AssumeRole'])
      expect(verdict(action, `arn:aws:iam::${ACCOUNT}:role/admin`)).toBe('not allowed by identity');
  });
});

/**
 * Emulates account-level APIs (quotas, zones, caller identity) in a rehearsal (the local emulation of AWS). Moto, the
 * AWS API mock, either lacks them or returns data that does not match the environment's account.
 */

import { asArray, asObject, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { REGIONS } from '../../../regions/aws-facts.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { EmulatedAccount } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { stringListParameter, stringParameter } from './call.ts';
import { configuredZones } from './zones.ts';

/** Quota name and value by quota code. The values exceed what any of our environments needs. */
const QUOTAS: Readonly<Record<string, readonly [string, number]>> = {
  'L-1216C47A': ['Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances', 1024],
  'L-0263D0A3': ['EC2-VPC Elastic IPs', 20],
  'L-F678F1CE': ['VPCs per Region', 20],
  'L-952B80B8': ['DB clusters', 40],
  'L-7B6409FD': ['DB instances', 40],
};

const UBUNTU_AMI_PARAMETER_PREFIX = '/aws/service/canonical/';

/** @param environments the source of zone IDs. @default - those of `regions/` */
export function accountOperations(
  { account, registry }: Pick<EmulatedAccount, 'account' | 'registry'>,
  environments?: readonly Environment[],
): Operations {
  return {
    'backup:DescribeRegionSettings': () => ({ ResourceTypeOptInPreference: { Aurora: true, EBS: true } }),
    'backup:ListCopyJobs': () => ({ CopyJobs: [] }),
    'budgets:DescribeBudgets': () => ({}),
    // The CDK CLI asks for these after a failed deploy, and would retry moto's 500 for 20 s.
    'cloudtrail:LookupEvents': () => ({ Events: [] }),
    'imagebuilder:ListComponents': ({ region, parameters }) => {
      const [filter] = asArray(parameters['filters'] as TemplateValue).map(asObject);
      const requestedNames = asArray(filter?.['values']);
      const componentVersionList = registry
        .ofType('AWS::ImageBuilder::Component')
        .filter(({ stack, declared }) => stack.region === region && requestedNames.includes(declared['Name'] ?? ''))
        // A version ARN is the build ARN without the build number.
        .map(({ physicalId, declared }) => ({ name: String(declared['Name']), arn: physicalId.replace(/\/\d+$/, '') }));
      return { componentVersionList };
    },
    'ec2:DescribeAvailabilityZones': (call) => {
      const requestedNames = stringListParameter(call, 'ZoneName');
      const zones = configuredZones(account, call.region, environments).filter(
        ({ name }) => requestedNames.length === 0 || requestedNames.includes(name),
      );
      const item = zones.map(({ name: zoneName, id: zoneId }) => {
        const zoneAttributes = { optInStatus: 'opt-in-not-required', zoneType: 'availability-zone' };
        return {
          zoneName,
          zoneId,
          regionName: call.region,
          zoneState: 'available',
          groupName: call.region,
          ...zoneAttributes,
        };
      });
      return { availabilityZoneInfo: { item } };
    },
    'ec2:DescribeManagedPrefixLists': ({ region }) => ({
      prefixListSet: {
        item: { prefixListId: REGIONS[region]?.s3PrefixListId, prefixListName: `com.amazonaws.${region}.s3` },
      },
    }),
    'ec2:DescribeVpcEndpointServices': ({ region }) => {
      const availabilityZoneSet = { item: configuredZones(account, region, environments).map(({ name }) => name) };
      return { serviceDetailSet: { item: { vpcEndpointPolicySupported: true, availabilityZoneSet } } };
    },
    'ec2:GetEbsDefaultKmsKeyId': () => ({ kmsKeyId: 'alias/aws/ebs' }),
    'freetier:GetAccountPlanState': () => ({
      accountId: account,
      accountPlanType: 'PAID',
      accountPlanStatus: 'ACTIVE',
    }),
    // The operator is an administrator.
    'iam:SimulatePrincipalPolicy': (call) => {
      const actions = stringListParameter(call, 'ActionNames');
      return {
        EvaluationResults: { member: actions.map((EvalActionName) => ({ EvalActionName, EvalDecision: 'allowed' })) },
      };
    },
    'servicequotas:GetServiceQuota': (call) => {
      const code = stringParameter(call, 'QuotaCode') ?? '';
      const [QuotaName, Value] = QUOTAS[code] ?? [];
      if (QuotaName === undefined) return undefined;
      return {
        Quota: { ServiceCode: stringParameter(call, 'ServiceCode'), QuotaCode: code, QuotaName, Value, Unit: 'None' },
      };
    },
    'ses:GetAccount': () => ({
      ProductionAccessEnabled: true,
      SendingEnabled: true,
      EnforcementStatus: 'HEALTHY',
      SendQuota: { Max24HourSend: 50_000, MaxSendRate: 14, SentLast24Hours: 0 },
    }),
    // Moto has a fixed set of public AMI parameters and rejects additions. A rehearsal builds its own images, so a
    // placeholder is enough.
    'ssm:GetParameters': (call) => {
      const names = stringListParameter(call, 'Names');
      if (names.length === 0 || !names.every((name) => name.startsWith(UBUNTU_AMI_PARAMETER_PREFIX))) return undefined;
      return { Parameters: names.map((Name) => ({ Name, Type: 'String', Value: 'ami-00000000000000001' })) };
    },
    'sts:GetCallerIdentity': (_, instance) =>
      instance && {
        Arn: `arn:aws:sts::${account}:assumed-role/${instance.roleName}/${instance.instanceId}`,
        UserId: `AROA:${instance.instanceId}`,
        Account: account,
      },
  };
}

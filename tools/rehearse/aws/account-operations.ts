/**
 * Emulates account-level APIs (quotas, zones, caller identity) in a rehearsal (the local emulation of AWS). Moto, the
 * AWS API mock, either lacks them or returns data that does not match the environment's account.
 */

import { asArray, asObject, type TemplateValue } from '../../../cli/assembly.ts';
import type { EmulatedAccount } from '../world.ts';
import type { Operations } from './api-proxy.ts';
import { stringListParameter, text } from './call.ts';
import { zonesOf } from './zones.ts';

/** Quota name and value by quota code. The values exceed what any of our environments needs. */
const QUOTAS: Readonly<Record<string, readonly [string, number]>> = {
  'L-1216C47A': ['Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances', 1024],
  'L-0263D0A3': ['EC2-VPC Elastic IPs', 20],
  'L-F678F1CE': ['VPCs per Region', 20],
};

const PUBLISHED_IMAGES = '/aws/service/canonical/';

export function accountOperations({ account, registry }: Pick<EmulatedAccount, 'account' | 'registry'>): Operations {
  return {
    'backup:DescribeRegionSettings': () => ({ ResourceTypeOptInPreference: { EBS: true } }),
    'imagebuilder:ListComponents': ({ region, parameters }) => {
      const [filter] = asArray(parameters['filters'] as TemplateValue).map(asObject);
      const wanted = asArray(filter?.['values']);
      const componentVersionList = registry
        .ofType('AWS::ImageBuilder::Component')
        .filter(({ stack, declared }) => stack.region === region && wanted.includes(declared['Name'] ?? ''))
        // A version ARN is the build ARN without the build number.
        .map(({ physicalId, declared }) => ({ name: String(declared['Name']), arn: physicalId.replace(/\/\d+$/, '') }));
      return { componentVersionList };
    },
    'ec2:DescribeAvailabilityZones': (call) => {
      const wanted = stringListParameter(call, 'ZoneName');
      const zones = zonesOf(account, call.region).filter(({ name }) => wanted.length === 0 || wanted.includes(name));
      const item = zones.map(({ name: zoneName, id: zoneId }) => {
        const kind = { optInStatus: 'opt-in-not-required', zoneType: 'availability-zone' };
        return { zoneName, zoneId, regionName: call.region, zoneState: 'available', groupName: call.region, ...kind };
      });
      return { availabilityZoneInfo: { item } };
    },
    'servicequotas:GetServiceQuota': (call) => {
      const code = text(call, 'QuotaCode') ?? '';
      const [QuotaName, Value] = QUOTAS[code] ?? [];
      if (QuotaName === undefined) return undefined;
      return { Quota: { ServiceCode: text(call, 'ServiceCode'), QuotaCode: code, QuotaName, Value, Unit: 'None' } };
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
      if (names.length === 0 || !names.every((name) => name.startsWith(PUBLISHED_IMAGES))) return undefined;
      return { Parameters: names.map((Name) => ({ Name, Type: 'String', Value: 'ami-00000000000000001' })) };
    },
    'sts:GetCallerIdentity': (_, machine) =>
      machine && {
        Arn: `arn:aws:sts::${account}:assumed-role/${machine.roleName}/${machine.instanceId}`,
        UserId: `AROA:${machine.instanceId}`,
        Account: account,
      },
  };
}

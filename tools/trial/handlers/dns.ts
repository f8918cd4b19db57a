/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * Route 53 hosted zones, records and health checks, and ACM certificates.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { callForResource, findInList, type ResourceHandlers, valueAtPath, withStackTags } from './resource-handler.ts';

export const DNS_HANDLERS: ResourceHandlers = {
  'AWS::Route53::HostedZone': {
    create: async (context, declared) => {
      const { HostedZoneConfig: config, VPCs: vpcs, Name: name } = declared;
      const [firstVpc, ...otherVpcs] = asArray(vpcs);
      const parameters = {
        Name: name,
        CallerReference: context.generatedName(128),
        HostedZoneConfig: { ...asObject(config), PrivateZone: firstVpc !== undefined },
        VPC: firstVpc,
      };
      const zone = await callForResource(context, 'route53:CreateHostedZone', parameters, {
        responsePath: 'HostedZone',
        id: 'Id',
      });
      const id = zone.physicalId.replace('/hostedzone/', '');
      for (const VPC of otherVpcs) await context.call('route53:AssociateVPCWithHostedZone', { HostedZoneId: id, VPC });
      return { physicalId: id, attributes: { Id: id } };
    },
    read: async (query, { physicalId: Id }) => {
      const response = await query('route53:GetHostedZone', { Id });
      const zone = asObject(response['HostedZone']);
      return {
        Name: withoutLastDot(zone['Name']),
        HostedZoneConfig: zone['Config'] ?? null,
        VPCs: response['VPCs'] ?? null,
      };
    },
  },
  'AWS::Route53::RecordSet': {
    create: async (context, declared) => {
      await context.call('route53:ChangeResourceRecordSets', recordChange('CREATE', declared));
      return { physicalId: String(declared['Name']), attributes: {} };
    },
    read: async (query, _, declared) => {
      const { HostedZoneId = null, Name: name, Type: type = null, SetIdentifier: setIdentifier } = declared;
      const { ResourceRecordSets: recordSets } = await query('route53:ListResourceRecordSets', { HostedZoneId });
      const record = asArray(recordSets)
        .map(asObject)
        .find(
          (recordSet) =>
            withoutLastDot(recordSet['Name']) === withoutLastDot(name) &&
            recordSet['Type'] === type &&
            recordSet['SetIdentifier'] === setIdentifier,
        );
      if (record === undefined) return undefined;
      const values = asArray(record['ResourceRecords']).map(
        (resourceRecord) => asObject(resourceRecord)['Value'] ?? null,
      );
      return { ...record, HostedZoneId, Name: name ?? null, ResourceRecords: values };
    },
  },
  'AWS::Route53::HealthCheck': {
    create: async (context, declared) => {
      const parameters = {
        CallerReference: context.generatedName(64),
        HealthCheckConfig: declared['HealthCheckConfig'],
      };
      const check = await callForResource(context, 'route53:CreateHealthCheck', parameters, {
        responsePath: 'HealthCheck',
        id: 'Id',
      });
      await context.call('route53:ChangeTagsForResource', {
        ResourceType: 'healthcheck',
        ResourceId: check.physicalId,
        AddTags: withStackTags(context, declared['HealthCheckTags']),
      });
      return { ...check, attributes: { HealthCheckId: check.physicalId } };
    },
    read: async (query, { physicalId: Id }) => {
      const check = findInList(await query('route53:ListHealthChecks'), 'HealthChecks', { Id });
      const tags = await query('route53:ListTagsForResource', { ResourceType: 'healthcheck', ResourceId: Id });
      return check && { ...check, HealthCheckTags: valueAtPath(tags, 'ResourceTagSet.Tags') ?? null };
    },
  },
  'AWS::CertificateManager::Certificate': {
    create: async (context, declared) => {
      // CloudFormation writes the DNS validation records itself, so the named zones must exist.
      const { DomainValidationOptions: validation, ...rest } = declared;
      for (const { HostedZoneId: Id } of asArray(validation).map(asObject))
        await context.call('route53:GetHostedZone', { Id });
      const parameters = { ...rest, Tags: withStackTags(context, declared['Tags']) };
      return callForResource(context, 'acm:RequestCertificate', parameters, { id: 'CertificateArn' });
    },
    read: async (query, { physicalId: CertificateArn }) => {
      const certificate = asObject((await query('acm:DescribeCertificate', { CertificateArn }))['Certificate']);
      return {
        ...certificate,
        ValidationMethod: valueAtPath(certificate, 'DomainValidationOptions.0.ValidationMethod') ?? null,
      };
    },
    writeOnly: ['HostedZoneId'],
  },
};

export function recordChange(Action: 'CREATE' | 'UPSERT' | 'DELETE', declared: Properties): object {
  const { HostedZoneId, ResourceRecords: values, ...rest } = declared;
  const ResourceRecords = values === undefined ? undefined : asArray(values).map((Value) => ({ Value }));
  return { HostedZoneId, ChangeBatch: { Changes: [{ Action, ResourceRecordSet: { ...rest, ResourceRecords } }] } };
}

function withoutLastDot(name: TemplateValue | undefined): string {
  return String(name).replace(/\.$/, '');
}

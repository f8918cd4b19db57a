/** Resource handlers for Route 53 hosted zones, records and health checks, and for ACM certificates. */

import { items, members, type TemplateValue } from '../../../operator/assembly.ts';
import { at, create, found, type ResourceHandlers, tagsOf } from './resource-handler.ts';

export const DNS: ResourceHandlers = {
  'AWS::Route53::HostedZone': {
    make: async (site, declared) => {
      const { HostedZoneConfig: config, VPCs: networks, Name: name } = declared;
      const [first, ...others] = items(networks);
      const parameters = {
        Name: name,
        CallerReference: site.generatedName(128),
        HostedZoneConfig: { ...members(config), PrivateZone: first !== undefined },
        VPC: first,
      };
      const zone = await create(site, 'route53:CreateHostedZone', parameters, { answer: 'HostedZone', id: 'Id' });
      const id = zone.physicalId.replace('/hostedzone/', '');
      for (const VPC of others) await site.call('route53:AssociateVPCWithHostedZone', { HostedZoneId: id, VPC });
      return { physicalId: id, attributes: { Id: id } };
    },
    read: async (ask, { physicalId: Id }) => {
      const answer = await ask('route53:GetHostedZone', { Id });
      const zone = members(answer['HostedZone']);
      return {
        Name: withoutLastDot(zone['Name']),
        HostedZoneConfig: zone['Config'] ?? null,
        VPCs: answer['VPCs'] ?? null,
      };
    },
  },
  'AWS::Route53::RecordSet': {
    make: async (site, declared) => {
      const { HostedZoneId, ResourceRecords: values, ...rest } = declared;
      const records = values === undefined ? undefined : items(values).map((Value) => ({ Value }));
      const change = { Action: 'CREATE', ResourceRecordSet: { ...rest, ResourceRecords: records } };
      await site.call('route53:ChangeResourceRecordSets', { HostedZoneId, ChangeBatch: { Changes: [change] } });
      return { physicalId: String(declared['Name']), attributes: {} };
    },
    read: async (ask, _, declared) => {
      const { HostedZoneId = null, Name: name, Type: type = null, SetIdentifier: set } = declared;
      const { ResourceRecordSets: all } = await ask('route53:ListResourceRecordSets', { HostedZoneId });
      const record = items(all)
        .map(members)
        .find(
          (one) =>
            withoutLastDot(one['Name']) === withoutLastDot(name) &&
            one['Type'] === type &&
            one['SetIdentifier'] === set,
        );
      if (record === undefined) return undefined;
      const values = items(record['ResourceRecords']).map((one) => members(one)['Value'] ?? null);
      return { ...record, HostedZoneId, Name: name ?? null, ResourceRecords: values };
    },
  },
  'AWS::Route53::HealthCheck': {
    make: async (site, declared) => {
      const parameters = { CallerReference: site.generatedName(64), HealthCheckConfig: declared['HealthCheckConfig'] };
      const check = await create(site, 'route53:CreateHealthCheck', parameters, { answer: 'HealthCheck', id: 'Id' });
      await site.call('route53:ChangeTagsForResource', {
        ResourceType: 'healthcheck',
        ResourceId: check.physicalId,
        AddTags: tagsOf(site, declared['HealthCheckTags']),
      });
      return { ...check, attributes: { HealthCheckId: check.physicalId } };
    },
    read: async (ask, { physicalId: Id }) => {
      const check = found(await ask('route53:ListHealthChecks'), 'HealthChecks', { Id });
      const tags = await ask('route53:ListTagsForResource', { ResourceType: 'healthcheck', ResourceId: Id });
      return check && { ...check, HealthCheckTags: at(tags, 'ResourceTagSet.Tags') ?? null };
    },
  },
  'AWS::CertificateManager::Certificate': {
    make: async (site, declared) => {
      // CloudFormation writes the DNS validation records itself, so the named zones must exist.
      const { DomainValidationOptions: validation, ...rest } = declared;
      for (const { HostedZoneId: Id } of items(validation).map(members))
        await site.call('route53:GetHostedZone', { Id });
      const parameters = { ...rest, Tags: tagsOf(site, declared['Tags']) };
      return create(site, 'acm:RequestCertificate', parameters, { id: 'CertificateArn' });
    },
    read: async (ask, { physicalId: CertificateArn }) => {
      const certificate = members((await ask('acm:DescribeCertificate', { CertificateArn }))['Certificate']);
      return {
        ...certificate,
        ValidationMethod: at(certificate, 'DomainValidationOptions.0.ValidationMethod') ?? null,
      };
    },
    writeOnly: ['HostedZoneId'],
  },
};

function withoutLastDot(name: TemplateValue | undefined): string {
  return String(name).replace(/\.$/, '');
}

/** The OpenSearch domain for an environment's logs. */

import { CfnCertificate } from 'aws-cdk-lib/aws-certificatemanager';
import { CfnLogGroup, CfnResourcePolicy } from 'aws-cdk-lib/aws-logs';
import { CfnDomain } from 'aws-cdk-lib/aws-opensearchservice';
import { Construct } from 'constructs';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment, Region, TwoRegions } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { internalName, searchDomainArn, searchDomainName } from '../model/names.ts';
import { accountPrincipal, allowedTo, policy } from '../model/policy.ts';
import { HTTPS_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { allow, SecurityGroup } from '../network/security-group.ts';
import { kindCidr } from '../network/subnets.ts';
import { retainWith } from '../retention.ts';
import { addSearchName } from './search-name.ts';

/** The version that the log delivery tests run against. Raising it upgrades every domain that sets no version. */
const DEFAULT_ENGINE_VERSION = 'OpenSearch_2.19';
/** TLS 1.2 and 1.3 with forward secrecy. */
const TLS_POLICY = 'Policy-Min-TLS-1-2-PFS-2023-10';
const ZONES_MAX = 3;
const ERROR_RETENTION_DAYS = 30;

export interface SearchDomainProps {
  readonly environment: Environment;
  /** The primary region, which has the OpenSearch subnets. */
  readonly region: Region;
  readonly network: RegionNetwork;
  readonly size: TwoRegions['search'];
  /** The security group of this region's log routers. Routers in other regions are allowed by CIDR. */
  readonly routers: SecurityGroup;
}

/**
 * One OpenSearch domain for all regions of an environment, in dedicated private subnets. Its access policy delegates to
 * the account's IAM policies. Operators reach Dashboards by forwarding port 443 through a log router and signing
 * requests with a local proxy.
 * Resources: the domain, retained if `keepsData` is set; a certificate and a private DNS record; a security group that
 * admits all log routers; an error log group and its resource policy.
 * Failure behavior: a three-zone domain survives a zone outage. A two-zone domain has replicas but may lose the quorum
 * to elect a cluster manager. While the domain is down, logs stay in the routers' queues. AWS takes hourly snapshots
 * and keeps them for two weeks.
 */
export class SearchDomain extends Construct {
  /** The endpoint that AWS assigned to the domain. */
  readonly endpoint: string;
  readonly certificateArn: string;

  constructor(scope: Construct, id: string, props: SearchDomainProps) {
    super(scope, id);
    const { environment, region, network } = props;
    const securityGroup = new SecurityGroup(this, 'SecurityGroup', { vpcId: network.vpcId, name: 'search domain' });
    this.certificateArn = this.addCertificate(environment);
    const domain = this.addDomain(props, securityGroup);
    this.endpoint = domain.attrDomainEndpoint;
    addSearchName(this, { environment, network, endpoint: this.endpoint });
    const reason = 'indexing logs, and port-forwarded searches from operators';
    allow(this, 'FromRouters', { from: props.routers, to: securityGroup, port: HTTPS_PORT, reason });
    for (const otherRegion of servingRegions(environment)) {
      if (otherRegion === region) continue;
      const from = { cidr: kindCidr(otherRegion, 'logRouter') };
      allow(this, `FromRoutersOf${otherRegion.name}`, {
        from,
        to: securityGroup,
        port: HTTPS_PORT,
        reason: `${reason}: ${otherRegion.name}`,
      });
    }
  }

  private addCertificate(environment: Environment): string {
    const domainName = internalName(environment, 'search');
    return new CfnCertificate(this, 'Certificate', {
      domainName,
      validationMethod: 'DNS',
      domainValidationOptions: [{ domainName, hostedZoneId: environment.publicZone.id }],
    }).ref;
  }

  private addDomain(
    { environment, region, network, size }: SearchDomainProps,
    securityGroup: SecurityGroup,
  ): CfnDomain {
    const zoneCount = chooseZoneCount(size.machines, region.zones.length);
    const errorLog = this.addErrorLog(environment, region);
    const domain = new CfnDomain(this, 'Domain', {
      domainName: searchDomainName(environment),
      engineVersion: size.engineVersion ?? DEFAULT_ENGINE_VERSION,
      clusterConfig: {
        instanceType: size.instanceType,
        instanceCount: size.machines,
        dedicatedMasterEnabled: false,
        multiAzWithStandbyEnabled: false,
        zoneAwarenessEnabled: zoneCount > 1,
        ...(zoneCount > 1 ? { zoneAwarenessConfig: { availabilityZoneCount: zoneCount } } : {}),
      },
      ebsOptions: { ebsEnabled: true, volumeType: 'gp3', volumeSize: size.volumeGiB },
      vpcOptions: {
        subnetIds: network.subnetIds('search').slice(0, zoneCount),
        securityGroupIds: [securityGroup.groupId],
      },
      encryptionAtRestOptions: { enabled: true },
      nodeToNodeEncryptionOptions: { enabled: true },
      domainEndpointOptions: {
        enforceHttps: true,
        tlsSecurityPolicy: TLS_POLICY,
        customEndpointEnabled: true,
        customEndpoint: internalName(environment, 'search'),
        customEndpointCertificateArn: this.certificateArn,
      },
      // The policy cannot list roles: some are created later in other regions, and AWS rejects principals that do not
      // exist.
      accessPolicies: policy([
        allowedTo(accountPrincipal(environment), ['es:ESHttp*'], [`${searchDomainArn(environment)}/*`]),
      ]),
      logPublishingOptions: { ES_APPLICATION_LOGS: { enabled: true, cloudWatchLogsLogGroupArn: errorLog.arn } },
      softwareUpdateOptions: { autoSoftwareUpdateEnabled: true },
    });
    domain.addResourceDependency(errorLog.policy);
    // An engine upgrade happens in place: the domain and its indexes stay.
    domain.cfnOptions.updatePolicy = { enableVersionUpgrade: true };
    retainWith(environment, domain);
    acknowledgeFindings(domain);
    return domain;
  }

  private addErrorLog({ name, account }: Environment, region: Region) {
    const logGroupName = `/picl-idp/${name}/search-errors`;
    const logGroup = new CfnLogGroup(this, 'Errors', { logGroupName, retentionInDays: ERROR_RETENTION_DAYS });
    const arn = `arn:aws:logs:${region.name}:${account}:log-group:${logGroupName}:*`;
    const resourcePolicy = new CfnResourcePolicy(this, 'ErrorsPolicy', {
      policyName: `picl-idp-${name}-search-errors`,
      policyDocument: JSON.stringify(
        policy([
          allowedTo(
            { Service: 'es.amazonaws.com' },
            ['logs:CreateLogStream', 'logs:PutLogEvents', 'logs:PutLogEventsBatch'],
            [arn],
            { StringEquals: { 'aws:SourceAccount': account } },
          ),
        ]),
      ),
    });
    resourcePolicy.addResourceDependency(logGroup);
    return { arn, policy: resourcePolicy };
  }
}

/** Returns the largest number of zones over which the instances can be spread evenly. */
function chooseZoneCount(instanceCount: number, availableZones: number): number {
  for (let zoneCount = Math.min(ZONES_MAX, availableZones); zoneCount > 1; zoneCount -= 1) {
    if (instanceCount % zoneCount === 0) return zoneCount;
  }
  return 1;
}

const NO_SLOW_LOGS_REASON = 'Slow logs would copy indexed or searched log lines to a place with a different retention.';

function acknowledgeFindings(domain: CfnDomain): void {
  acknowledge(domain, {
    'AwsSolutions-OS3': 'A VPC domain does not support IP-based policies. Its security group admits only log routers.',
    'AwsSolutions-OS4':
      'The domain is small and no service depends on it. Environments that keep data also archive logs in S3.',
    'AwsSolutions-OS7':
      'Load tests use a single node. Validation requires at least two zones in environments that keep data.',
    'AwsSolutions-OS9[LogExport::SEARCH_SLOW_LOGS]': NO_SLOW_LOGS_REASON,
    'AwsSolutions-OS9[LogExport::INDEX_SLOW_LOGS]': NO_SLOW_LOGS_REASON,
  });
}

/** Lookups, by resource type, that `picl-idp doctor` uses to check whether a name is already in use in AWS. */

import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { readCluster } from '../aws/rds.ts';
import type { Properties } from '../topology/assembly.ts';

interface NamedResource {
  readonly region: string;
  readonly name: string;
  readonly properties: Properties;
}

interface NameLookup {
  readonly kind: string;
  /** The template property that holds the name. */
  readonly property: string;
  /** How to resolve a conflict. @default - delete the existing resource, or rename the environment */
  readonly remedy?: string;
  exists(resource: NamedResource): Promise<boolean>;
}

/**
 * The page size for listing record sets. One page covers a DNS name, which has one record set per type (and per region
 * with latency routing).
 */
const RECORD_SETS_MAX = 100;
const LOGS_REMEDY = 'import it into the stack if you need its logs; otherwise delete it';

/**
 * The lookup for each CloudFormation resource type. Some named resources are checked in other files instead: log groups
 * and Image Builder components in `orphaned-resources.ts`, and the SES identity in `mail-identity.ts`.
 */
export const NAME_LOOKUPS: Readonly<Partial<Record<string, NameLookup>>> = {
  'AWS::KMS::Alias': {
    kind: 'KMS alias',
    property: 'AliasName',
    remedy:
      'if an earlier deploy of this environment left it, import it into the stack: its key may still encrypt data',
    async exists({ region, name }) {
      const { DescribeKeyCommand, KMSClient } = (await import('@aws-sdk/client-kms')).default;
      const command = new DescribeKeyCommand({ KeyId: name });
      return withClient(new KMSClient({ region }), (client) =>
        isFound(client.send(command, timeoutOptions()), 'NotFoundException'),
      );
    },
  },
  'AWS::RDS::DBCluster': {
    kind: 'Aurora cluster',
    property: 'DBClusterIdentifier',
    remedy: 'if an earlier deploy of this environment left it, import it into the stack: it may still hold user data',
    exists: async ({ region, name }) => (await readCluster(region, name)) !== undefined,
  },
  'AWS::RDS::GlobalCluster': {
    kind: 'Aurora global cluster',
    property: 'GlobalClusterIdentifier',
    remedy: 'import it into the stack if it has clusters; otherwise turn off its deletion protection and delete it',
    async exists({ region, name }) {
      const { RDS } = (await import('@aws-sdk/client-rds')).default;
      return withClient(new RDS({ region }), async (client) => {
        // One page holds 100 global clusters.
        const { GlobalClusters: clusters = [] } = await client.describeGlobalClusters({}, timeoutOptions());
        return clusters.some(({ GlobalClusterIdentifier }) => GlobalClusterIdentifier === name);
      });
    },
  },
  'AWS::S3::Bucket': {
    kind: 'S3 bucket',
    property: 'BucketName',
    remedy: LOGS_REMEDY,
    async exists({ region, name }) {
      const { S3 } = (await import('@aws-sdk/client-s3')).default;
      return withClient(new S3({ region }), (client) =>
        isFound(client.headBucket({ Bucket: name }, timeoutOptions()), 'NotFound', 'NoSuchBucket'),
      );
    },
  },
  'AWS::OpenSearchService::Domain': {
    kind: 'OpenSearch domain',
    property: 'DomainName',
    remedy: LOGS_REMEDY,
    async exists({ region, name }) {
      const { OpenSearch } = (await import('@aws-sdk/client-opensearch')).default;
      return withClient(new OpenSearch({ region }), (client) =>
        isFound(client.describeDomain({ DomainName: name }, timeoutOptions()), 'ResourceNotFoundException'),
      );
    },
  },
  'AWS::SES::ConfigurationSet': {
    kind: 'SES configuration set',
    property: 'Name',
    async exists({ region, name }) {
      const { GetConfigurationSetCommand, SESv2Client } = (await import('@aws-sdk/client-sesv2')).default;
      const command = new GetConfigurationSetCommand({ ConfigurationSetName: name });
      return withClient(new SESv2Client({ region }), (client) =>
        isFound(client.send(command, timeoutOptions()), 'NotFoundException'),
      );
    },
  },
  'AWS::SSM::Document': {
    kind: 'SSM document',
    property: 'Name',
    async exists({ region, name }) {
      const { DescribeDocumentCommand, SSMClient } = (await import('@aws-sdk/client-ssm')).default;
      const command = new DescribeDocumentCommand({ Name: name });
      return withClient(new SSMClient({ region }), (client) =>
        isFound(client.send(command, timeoutOptions()), 'InvalidDocument'),
      );
    },
  },
  'AWS::SecretsManager::Secret': {
    kind: 'secret',
    property: 'Name',
    remedy:
      'if an earlier deploy of this environment left it, import it into the stack, or delete it without a recovery window if no data needs it',
    async exists({ region, name }) {
      const { DescribeSecretCommand, SecretsManagerClient } = (await import('@aws-sdk/client-secrets-manager')).default;
      const command = new DescribeSecretCommand({ SecretId: name });
      return withClient(new SecretsManagerClient({ region }), (client) =>
        isFound(client.send(command, timeoutOptions()), 'ResourceNotFoundException'),
      );
    },
  },
  'AWS::SQS::Queue': {
    kind: 'SQS queue',
    property: 'QueueName',
    async exists({ region, name }) {
      const { ListQueuesCommand, SQSClient } = (await import('@aws-sdk/client-sqs')).default;
      const list = new ListQueuesCommand({ QueueNamePrefix: name });
      const { QueueUrls: urls = [] } = await withClient(new SQSClient({ region }), (client) =>
        client.send(list, timeoutOptions()),
      );
      return urls.some((url) => url.endsWith(`/${name}`));
    },
  },
  'AWS::SNS::Topic': {
    kind: 'SNS topic',
    property: 'TopicName',
    async exists({ region, name }) {
      const { paginateListTopics, SNSClient } = (await import('@aws-sdk/client-sns')).default;
      return withClient(new SNSClient({ region }), async (client) => {
        for await (const { Topics: topics = [] } of paginateListTopics({ client }, {}, timeoutOptions())) {
          if (topics.some(({ TopicArn: arn }) => arn?.endsWith(`:${name}`))) return true;
        }
        return false;
      });
    },
  },
  'AWS::Backup::BackupVault': {
    kind: 'backup vault',
    property: 'BackupVaultName',
    // Lists the vaults, because DescribeBackupVault reports a missing vault as AccessDenied.
    async exists({ region, name }) {
      const { BackupClient, paginateListBackupVaults } = (await import('@aws-sdk/client-backup')).default;
      return withClient(new BackupClient({ region }), async (client) => {
        for await (const { BackupVaultList: vaults = [] } of paginateListBackupVaults(
          { client },
          {},
          timeoutOptions(),
        )) {
          if (vaults.some(({ BackupVaultName }) => BackupVaultName === name)) return true;
        }
        return false;
      });
    },
  },
  'AWS::Route53::RecordSet': {
    kind: 'DNS record',
    property: 'Name',
    remedy: 'delete the record if nothing uses it; otherwise choose another accountsName, tokensName or publicZone',
    exists: hasConflictingRecord,
  },
};

async function hasConflictingRecord({ region, name, properties }: NamedResource): Promise<boolean> {
  const { HostedZoneId: zoneId, Type: type, Region: latencyRegion, Failover: failover } = properties;
  // A zone id that is not a literal refers to a private zone that this app creates, so there is nothing to conflict
  // with.
  if (typeof zoneId !== 'string') return false;
  const { ListResourceRecordSetsCommand, Route53Client } = (await import('@aws-sdk/client-route-53')).default;
  const list = new ListResourceRecordSetsCommand({
    HostedZoneId: zoneId,
    StartRecordName: name,
    MaxItems: RECORD_SETS_MAX,
  });
  const { ResourceRecordSets: records = [] } = await withClient(new Route53Client({ region }), (client) =>
    client.send(list, timeoutOptions()),
  );
  return (
    records
      .filter((record) => record.Name === `${name}.` && (record.Type === type || record.Type === 'CNAME'))
      // The primary and the secondary failover record of a name come from different stacks.
      .filter((record) => record.Failover === undefined || failover === undefined || record.Failover === failover)
      // Otherwise, only latency records of different regions can share a name and type.
      .some((record) => record.Region === undefined || latencyRegion === undefined || record.Region === latencyRegion)
  );
}

async function isFound(response: Promise<unknown>, ...notFoundErrors: readonly string[]): Promise<boolean> {
  try {
    await response;
    return true;
  } catch (error) {
    if (isAwsError(error, ...notFoundErrors)) return false;
    throw error;
  }
}

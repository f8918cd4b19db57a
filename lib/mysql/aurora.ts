/** An Aurora MySQL cluster: one region's part of the accounts' global database, or the regional Sync database. */

import { CfnDeletionPolicy, SecretValue } from 'aws-cdk-lib';
import { CfnKey } from 'aws-cdk-lib/aws-kms';
import {
  CfnDBCluster,
  CfnDBClusterParameterGroup,
  CfnDBInstance,
  CfnDBSubnetGroup,
  CfnGlobalCluster,
} from 'aws-cdk-lib/aws-rds';
import { Construct } from 'constructs';
import { isPrimary, servingRegions } from '../../regions/derived.ts';
import { type MaintenanceWindow, rdsWindows } from '../../regions/maintenance-window.ts';
import { MYSQL_CONNECTIONS_MAX } from '../../regions/rules/store.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import type { SyncDatabase } from '../../regions/shape.ts';
import { acknowledge } from '../acknowledge.ts';
import { sharesKeyWithBackup } from '../backup/vault.ts';
import { AURORA_ENGINE, RDS_CA } from '../model/aurora-engine.ts';
import { auroraClusterName, globalDatabaseName, syncClusterName } from '../model/names.ts';
import { delegateToIam, type PolicyStatement, policy } from '../model/policy.ts';
import { MYSQL_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { SecurityGroup } from '../network/security-group.ts';
import { keyDeletionDays, retainWith } from '../retention.ts';

/** Storage spans three zones by itself. The second instance takes over faster than a new one could start. */
const INSTANCES = 2;
/** Aurora's maximum and minimum. */
const BACKUP_DAYS = { kept: 35, disposable: 1 };
/** MySQL's default. Aurora's is undocumented, and Sync storage refuses less than 16 MiB. */
const SYNC_PACKET_BYTES = 64 * 1024 * 1024;

/**
 * A member of a global database never recovers from a disabled key, and its backups need the same key. To delete the
 * key on purpose, first remove this statement with `aws kms put-key-policy`.
 */
export const KEEP_KEY_ENABLED: PolicyStatement = {
  Sid: 'KeepEnabled',
  Effect: 'Deny',
  Principal: '*',
  Action: ['kms:DisableKey', 'kms:ScheduleKeyDeletion'],
  Resource: '*',
};

const PURPOSES = {
  accounts: { label: 'MySQL', subnets: 'mysql', clusterName: auroraClusterName, isGlobal: true },
  sync: { label: 'Sync database', subnets: 'syncdb', clusterName: syncClusterName, isGlobal: false },
} as const;
type Purpose = keyof typeof PURPOSES;

export interface AuroraProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly network: RegionNetwork;
  /** What the cluster stores. Only the clusters for accounts join the global database. @default 'accounts' */
  readonly purpose?: Purpose;
  readonly instanceType: string;
  /** The capacity range of `db.serverless`. */
  readonly capacity?: SyncDatabase['capacity'];
  /** @default 'standard' */
  readonly storage?: SyncDatabase['storage'];
  readonly engineVersion: string;
  /** The version with which the global cluster was created. @default engineVersion */
  readonly initialEngineVersion?: string | undefined;
  /** @default - RDS picks a random window for the cluster and for each instance */
  readonly maintenanceWindow?: MaintenanceWindow | undefined;
  /**
   * The ARN or name of the secret with the master password. In a global database, only the primary region reads it,
   * because RDS replicates the users.
   */
  readonly operatorSecretArn: string;
}

export interface AuroraEndpoints {
  /** Accepts writes only in the region that has the writer. */
  readonly writer: string;
  /** Balances connections over the region's readers. */
  readonly reader: string;
  readonly instances: readonly string[];
}

/**
 * Uses L1 constructs, because the CDK has no L2 for global databases.
 * Resources: a cluster with its KMS key, subnet group and parameter group, all retained if `keepsData` is set; a
 * security group; instances in two zones. For accounts, the primary region also has the global cluster, even if it is
 * the only region.
 * Failure behavior: RDS fails over between a region's instances by itself. Only an operator moves the writer to the
 * other region. No property says which region has the writer, so the templates stay valid afterwards.
 */
export class Aurora extends Construct {
  readonly securityGroup: SecurityGroup;
  readonly clusterName: string;
  readonly instanceNames: readonly string[];
  readonly endpoints: AuroraEndpoints;

  constructor(scope: Construct, id: string, props: AuroraProps) {
    super(scope, id);
    const { environment, region, network, instanceType } = props;
    const purpose = PURPOSES[props.purpose ?? 'accounts'];
    this.clusterName = purpose.clusterName(environment, region.name);
    this.securityGroup = new SecurityGroup(this, 'SecurityGroup', {
      vpcId: network.vpcId,
      name: `${purpose.label} instances`,
    });
    const cluster = this.addCluster(props, purpose);
    const instances: CfnDBInstance[] = [];
    for (const [index, zone] of region.zones.slice(0, INSTANCES).entries()) {
      const instance = new CfnDBInstance(this, `Instance${index + 1}`, {
        dbInstanceIdentifier: `${this.clusterName}-${index + 1}`,
        dbClusterIdentifier: cluster.ref,
        engine: AURORA_ENGINE,
        dbInstanceClass: instanceType,
        // Not verified on AWS: that this is one of the three zones in which RDS stores the cluster. If not, remove it.
        availabilityZone: zone.name,
        caCertificateIdentifier: RDS_CA.identifier,
        publiclyAccessible: false,
        // A switchover needs the same version in both regions.
        autoMinorVersionUpgrade: false,
      });
      // A deploy then restarts one instance at a time.
      for (const earlier of instances) instance.addResourceDependency(earlier);
      instances.push(instance);
    }
    if (props.maintenanceWindow) {
      const hasSecondary = purpose.isGlobal && servingRegions(environment).length > 1;
      const windows = rdsWindows(props.maintenanceWindow, hasSecondary && isPrimary(environment, region));
      cluster.preferredMaintenanceWindow = windows.cluster;
      cluster.preferredBackupWindow = windows.backup;
      for (const [index, instance] of instances.entries())
        instance.preferredMaintenanceWindow = windows.instances[index];
    }
    this.instanceNames = instances.flatMap(({ dbInstanceIdentifier }) => dbInstanceIdentifier ?? []);
    this.endpoints = {
      writer: cluster.attrEndpointAddress,
      reader: cluster.attrReadEndpointAddress,
      instances: instances.map(({ attrEndpointAddress }) => attrEndpointAddress),
    };
    acknowledge(this, {
      'AwsSolutions-RDS6': 'Each service has its own password and table privileges, as on a self-managed server.',
      'AwsSolutions-RDS11': 'Only the services can reach the port, so another number would hide nothing.',
      'AwsSolutions-RDS14': purpose.isGlobal
        ? 'Global databases do not support Backtrack.'
        : 'Devices do not upload rewound changes again, so Backtrack would make them diverge.',
      'CloudFormation-Validate::W3010': 'The instances must be in different zones, which the configuration names.',
      ...(environment.keepsData ? {} : { 'AwsSolutions-RDS10': 'The data of this environment is disposable.' }),
    });
  }

  private addCluster(props: AuroraProps, purpose: (typeof PURPOSES)[Purpose]): CfnDBCluster {
    const { environment, region, network, engineVersion, operatorSecretArn } = props;
    const { keepsData } = environment;
    const description = `${purpose.label} data of ${environment.name} in ${region.name}`;
    const copyAccount = purpose.isGlobal ? environment.backups?.copyToAccount : undefined;
    const key = new CfnKey(this, 'Key', {
      description,
      enableKeyRotation: true,
      pendingWindowInDays: keyDeletionDays(environment),
      keyPolicy: policy([
        delegateToIam(environment),
        ...(keepsData ? [KEEP_KEY_ENABLED] : []),
        ...sharesKeyWithBackup(copyAccount),
      ]),
    });
    retainWith(environment, key);
    // Not even the rollback of a failed first deploy may delete this key, so it must not try.
    if (keepsData) key.cfnOptions.deletionPolicy = CfnDeletionPolicy.RETAIN;
    const subnets = new CfnDBSubnetGroup(this, 'Subnets', {
      dbSubnetGroupDescription: description,
      subnetIds: network.subnetIds(purpose.subnets),
    });
    const parameters = new CfnDBClusterParameterGroup(this, 'Parameters', {
      description,
      // Not verified on AWS: that Aurora reports version 8.4.*, and lets the master user manage the services'
      // privileges, as cli/mysql/aurora expects.
      family: 'aurora-mysql8.4',
      parameters: {
        require_secure_transport: 'ON',
        // The services refuse a server without a strict mode.
        sql_mode: 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION',
        max_connections: String(MYSQL_CONNECTIONS_MAX),
        ...(props.purpose === 'sync' ? { max_allowed_packet: String(SYNC_PACKET_BYTES) } : {}),
      },
    });
    const shared = {
      ...(purpose.isGlobal ? { globalClusterIdentifier: globalDatabaseName(environment) } : {}),
      engine: AURORA_ENGINE,
      engineVersion,
      storageEncrypted: true,
      deletionProtection: keepsData,
    };
    const cluster = new CfnDBCluster(this, 'Cluster', {
      ...shared,
      dbClusterIdentifier: this.clusterName,
      kmsKeyId: key.attrArn,
      port: MYSQL_PORT,
      dbSubnetGroupName: subnets.ref,
      dbClusterParameterGroupName: parameters.ref,
      vpcSecurityGroupIds: [this.securityGroup.groupId],
      backupRetentionPeriod: keepsData ? BACKUP_DAYS.kept : BACKUP_DAYS.disposable,
      ...(keepsData ? { deleteAutomatedBackups: false } : {}),
      copyTagsToSnapshot: true,
      ...costProperties(props),
    });
    for (const resource of [subnets, parameters, cluster]) retainWith(environment, resource);
    if (purpose.isGlobal && !isPrimary(environment, region)) return cluster;
    // RDS does not manage the master password of a global database. The template holds only a dynamic reference.
    cluster.masterUsername = 'operator';
    cluster.masterUserPassword = SecretValue.secretsManager(operatorSecretArn, {
      jsonField: 'password',
    }).unsafeUnwrap();
    if (!purpose.isGlobal) return cluster;
    // Both clusters join an empty global cluster, so each stack detaches its own cluster on deletion. With
    // `SourceDBClusterIdentifier`, neither stack could be deleted while the second region has the writer.
    const globalCluster = new CfnGlobalCluster(this, 'Global', {
      ...shared,
      engineVersion: props.initialEngineVersion ?? engineVersion,
    });
    retainWith(environment, globalCluster);
    cluster.addResourceDependency(globalCluster);
    return cluster;
  }
}

function costProperties({ capacity, storage }: AuroraProps) {
  return {
    ...(capacity && {
      serverlessV2ScalingConfiguration: { minCapacity: capacity.minAcus, maxCapacity: capacity.maxAcus },
    }),
    ...(storage && { storageType: storage === 'io-optimized' ? 'aurora-iopt1' : 'aurora' }),
  };
}

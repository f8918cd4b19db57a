/** An instance whose data volume and optional Elastic IP survive its replacement. */

import { CfnAutoScalingGroup } from 'aws-cdk-lib/aws-autoscaling';
import { CfnEIP, CfnVolume } from 'aws-cdk-lib/aws-ec2';
import { Construct, type IDependable } from 'constructs';
import { readAttachConfig } from '../../app/host/boot/config.ts';
import type { Environment, Region, Zone } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { keyValues } from '../key-values.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { ELASTIC_ADDRESS_TAG, ec2Arn, INSTANCE_TAG, VOLUME_TAG } from '../model/names.ts';
import { allowed, type Condition, type PolicyStatement } from '../model/policy.ts';
import type { ServerRole } from '../model/server-role.ts';
import type { SecurityGroup } from '../network/security-group.ts';
import { retainWith } from '../retention.ts';
import { terminateOldFirst } from './instance-group.ts';
import { InstanceRole } from './instance-role.ts';
import { createLaunchTemplate } from './launch-template.ts';
import { sendsLogs } from './log-agent.ts';
import { checkedSettings, type Settings, type SettingsFile } from './user-data.ts';

const HEALTH_CHECK_GRACE_SECONDS = 300;
/** How long a new instance waits to attach the volume, which the previous instance may hold while it shuts down. */
const ATTACH_WAIT_MS_MAX = 600_000;

export interface StatefulInstanceProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly zone: Zone;
  /**
   * A name that is unique in the environment and region. It must never change, because retained resources are tagged
   * with it.
   */
  readonly name: string;
  readonly role: ServerRole;
  readonly subnetId: string;
  readonly image: StartImage;
  readonly instanceType: string;
  readonly securityGroups: readonly SecurityGroup[];
  /** The role's settings. The ATTACH_* settings are added automatically. */
  readonly settings: Settings;
  /** Settings files for other programs on the instance. @default - none */
  readonly otherFiles?: readonly SettingsFile[];
  /** The systemd timers to start. @default - none */
  readonly timers?: readonly string[];
  readonly statements: readonly PolicyStatement[];
  readonly volumeGiB: number;
  readonly mountPoint: string;
  /** Extra resources that must exist before the instance launches. @default - none */
  readonly after?: readonly IDependable[];
  /** The KMS key for the data and root volumes. @default - the AWS managed key for EBS */
  readonly keyArn?: string;
  /** Extra volume tags, such as the backup plan's selection tag. @default - none */
  readonly volumeTags?: Readonly<Record<string, string>>;
  /**
   * With `deploy`, a template change replaces the instance. With `operators`, a deploy never replaces it, and the group
   * stays empty until an operator scales it up.
   */
  readonly replacedBy: 'deploy' | 'operators';
  /** How long a deploy waits after it has replaced the instance, before it updates dependent resources. @default 1 */
  readonly pauseMinutes?: number;
  /** Whether to allocate an Elastic IP. @default false */
  readonly elasticAddress?: boolean;
  /** Target groups that the instance joins. @default - none */
  readonly targetGroupArns?: readonly string[];
}

/**
 * At most one instance in a fixed zone, with persistent storage.
 * Resources: a volume and an optional Elastic IP, both retained if `keepsData` is set; an IAM role that can attach them
 * only to this instance; a launch template; an Auto Scaling group of at most one instance.
 * Failure behavior: a failed instance is replaced in the same zone, and the new one attaches the volume and address. A
 * volume cannot change zones, so the instance is down during a zone outage. A deploy that replaces the instance
 * terminates it first. There is no termination protection, because a termination causes only brief downtime.
 */
export class StatefulInstance extends Construct {
  readonly groupName: string;
  private readonly address: CfnEIP | undefined;

  constructor(scope: Construct, id: string, props: StatefulInstanceProps) {
    super(scope, id);
    const volume = this.addVolume(props);
    this.address = props.elasticAddress === true ? this.addElasticAddress(props) : undefined;
    const persistentResources = this.address === undefined ? [volume] : [volume, this.address];
    const role = new InstanceRole(this, 'Role', {
      name: `${props.name} of ${props.environment.name} in ${props.region.name}`,
      secretReader: props.environment.security?.roles && props.name,
      statements: [
        ...attachStatements(props, this.address),
        ...props.statements,
        ...sendsLogs(props.environment, props.region.name),
      ],
      sessions: true,
      environment: props.environment,
    });
    const group = this.addInstance(props, role.profileArn);
    // The instance needs these resources at boot.
    group.node.addDependency(role, ...persistentResources, ...(props.after ?? []));
    this.groupName = group.ref;
    acknowledge(this, nagSuppressions(props));
  }

  /** The public IP address. @throws RangeError unless the `elasticAddress` prop was set. */
  get elasticAddress(): string {
    if (this.address === undefined) throw new RangeError(`${this.node.path} has no Elastic IP`);
    return this.address.attrPublicIp;
  }

  private addVolume(props: StatefulInstanceProps): CfnVolume {
    const { environment, zone, volumeGiB, keyArn, volumeTags } = props;
    const volume = new CfnVolume(this, 'Volume', {
      availabilityZone: zone.name,
      size: volumeGiB,
      volumeType: 'gp3',
      encrypted: true,
      ...(keyArn === undefined ? {} : { kmsKeyId: keyArn }),
      tags: keyValues({ Name: nameTagValue(props), [VOLUME_TAG]: lookupTagValue(props), ...volumeTags }),
    });
    retainWith(environment, volume);
    return volume;
  }

  private addElasticAddress(props: StatefulInstanceProps): CfnEIP {
    const tags = keyValues({ Name: nameTagValue(props), [ELASTIC_ADDRESS_TAG]: lookupTagValue(props) });
    const address = new CfnEIP(this, 'Address', { domain: 'vpc', tags });
    retainWith(props.environment, address);
    return address;
  }

  private addInstance(props: StatefulInstanceProps, profileArn: string): CfnAutoScalingGroup {
    const { environment, zone, role, keyArn, replacedBy, targetGroupArns } = props;
    const template = createLaunchTemplate(this, 'Template', {
      environment,
      name: props.name,
      image: props.image,
      instanceType: props.instanceType,
      profileArn,
      securityGroupIds: props.securityGroups.map(({ groupId }) => groupId),
      userData: {
        role,
        files: [
          { name: 'attach', settings: attachSettings(props) },
          { name: role, settings: props.settings },
          ...(props.otherFiles ?? []),
        ],
        timers: props.timers ?? [],
      },
      tags: { [INSTANCE_TAG]: lookupTagValue(props) },
      detailedMonitoring: environment.keepsData,
      ...(keyArn === undefined ? {} : { kmsKeyId: keyArn }),
      // The instance needs a temporary public address to call EC2 until it has associated its Elastic IP.
      publicAddress: props.elasticAddress === true,
    });
    // Wait for dependencies such as the AMI build. If the build fails, the launch template then keeps the old AMI.
    template.node.addDependency(...(props.after ?? []));
    const group = new CfnAutoScalingGroup(this, 'Machine', {
      vpcZoneIdentifier: [props.subnetId],
      minSize: replacedBy === 'operators' ? '0' : '1',
      maxSize: '1',
      launchTemplate: { launchTemplateId: template.attrLaunchTemplateId, version: template.attrLatestVersionNumber },
      // A failed load balancer health check must not replace the instance, because its data exists nowhere else.
      healthCheckType: 'EC2',
      healthCheckGracePeriod: HEALTH_CHECK_GRACE_SECONDS,
      metricsCollection: [{ granularity: '1Minute', metrics: ['GroupInServiceInstances', 'GroupDesiredCapacity'] }],
      // Protect operator-managed groups from deletion. A stack update can turn the protection off.
      ...(environment.keepsData && replacedBy === 'operators' ? { deletionProtection: 'prevent-all-deletion' } : {}),
      ...(targetGroupArns === undefined ? {} : { targetGroupArns: [...targetGroupArns] }),
      tags: [
        { key: 'Name', value: nameTagValue(props), propagateAtLaunch: false },
        { key: 'picl-idp:zone', value: zone.id, propagateAtLaunch: false },
      ],
    });
    // Terminate the old instance before launching the new one, because only one instance can attach the volume.
    if (replacedBy === 'deploy') group.cfnOptions.updatePolicy = terminateOldFirst(props.pauseMinutes);
    return group;
  }
}

/** The value of the Name tag. */
function nameTagValue({ environment, name }: StatefulInstanceProps): string {
  return `${environment.name} ${name}`;
}

/**
 * The tag value by which an instance finds its volume and Elastic IP. The value includes the environment name, because
 * several environments may share an account and zone.
 */
function lookupTagValue({ environment, name }: StatefulInstanceProps): string {
  return `${environment.name}/${name}`;
}

function attachSettings(props: StatefulInstanceProps): Settings {
  return checkedSettings(readAttachConfig, {
    ATTACH_REGION: props.region.name,
    ATTACH_VOLUME_TAG: `${VOLUME_TAG}=${lookupTagValue(props)}`,
    ATTACH_MOUNT_POINT: props.mountPoint,
    ...(props.elasticAddress === true
      ? { ATTACH_ADDRESS_ALLOCATION_TAG: `${ELASTIC_ADDRESS_TAG}=${lookupTagValue(props)}` }
      : {}),
    ATTACH_WAIT_MS_MAX,
  });
}

/** Permissions to attach the volume and the Elastic IP to this instance only. */
function attachStatements(props: StatefulInstanceProps, elasticAddress: CfnEIP | undefined) {
  const { environment, region, keyArn } = props;
  // Match by tag, because a lost volume can be replaced outside CloudFormation.
  const hasVolumeTag = { StringEquals: { [`aws:ResourceTag/${VOLUME_TAG}`]: lookupTagValue(props) } };
  const volumeStatements = attachesToItself(
    props,
    'ec2:AttachVolume',
    ec2Arn(environment, region, 'volume/*'),
    hasVolumeTag,
  );
  const throughEc2 = {
    // The grant lets EC2 decrypt the attached volume. The instance itself cannot use the key.
    Bool: { 'kms:GrantIsForAWSResource': 'true' },
    StringEquals: { 'kms:ViaService': `ec2.${region.name}.amazonaws.com` },
  };
  return [
    // EC2 cannot limit these describe actions to resources.
    allowed(['ec2:DescribeVolumes', ...(elasticAddress === undefined ? [] : ['ec2:DescribeAddresses'])], ['*']),
    ...volumeStatements,
    ...(keyArn === undefined ? [] : [allowed(['kms:CreateGrant'], [keyArn], throughEc2)]),
    ...(elasticAddress === undefined ? [] : elasticIpStatements(props, elasticAddress)),
  ];
}

function elasticIpStatements(props: StatefulInstanceProps, { attrAllocationId }: CfnEIP): readonly PolicyStatement[] {
  const { environment, region } = props;
  const address = ec2Arn(environment, region, `elastic-ip/${attrAllocationId}`);
  return [
    ...attachesToItself(props, 'ec2:AssociateAddress', address),
    // The address is associated with the primary network interface, which has no identifying tag.
    allowed(['ec2:AssociateAddress'], [ec2Arn(environment, region, 'network-interface/*')]),
  ];
}

/** Allows an instance to attach a resource only to itself. A tag from the launch template identifies the instance. */
export function attachesToItself(
  { environment, region, name }: Pick<StatefulInstanceProps, 'environment' | 'region' | 'name'>,
  action: string,
  resourceArn: string,
  condition?: Condition,
): readonly PolicyStatement[] {
  const hasInstanceTag = { StringEquals: { [`aws:ResourceTag/${INSTANCE_TAG}`]: `${environment.name}/${name}` } };
  return [
    allowed([action], [resourceArn], condition),
    allowed([action], [ec2Arn(environment, region, 'instance/*')], hasInstanceTag),
  ];
}

function nagSuppressions({
  environment,
  region,
  elasticAddress,
}: StatefulInstanceProps): Readonly<Record<string, string>> {
  const interfaceFinding = `AwsSolutions-IAM5[Resource::${ec2Arn(environment, region, 'network-interface/*')}]`;
  return {
    'CloudFormation-Validate::W3010': 'A volume cannot change zones, so its zone is fixed in the configuration.',
    'AwsSolutions-AS3': 'Alarms report a missing instance. A routine replacement needs no notification.',
    'AwsSolutions-IAM5[Resource::*]': 'The SSM and EC2 describe actions have no resource-level permissions.',
    [`AwsSolutions-IAM5[Resource::${ec2Arn(environment, region, 'instance/*')}]`]:
      'The instance ID is unknown before launch, so a condition matches a tag from the launch template.',
    [`AwsSolutions-IAM5[Resource::${ec2Arn(environment, region, 'volume/*')}]`]:
      'A lost volume can be replaced outside CloudFormation, so a condition matches its tag.',
    ...(elasticAddress === true
      ? {
          [interfaceFinding]:
            'The ID of the primary interface is unknown before launch. Access is limited to one Elastic IP.',
        }
      : {}),
  };
}

/** Auto Scaling groups of stateless instances. */

import { type CfnUpdatePolicy, Stack } from 'aws-cdk-lib';
import { CfnAutoScalingGroup } from 'aws-cdk-lib/aws-autoscaling';
import type { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import type { StartImage } from '../model/image/start-image.ts';
import type { ServerRole } from '../model/server-role.ts';
import type { SecurityGroup } from '../network/security-group.ts';
import { InstanceRole, type InstanceRoleProps } from './instance-role.ts';
import { createLaunchTemplate } from './launch-template.ts';
import { sendsLogs } from './log-agent.ts';
import type { SettingsFile } from './user-data.ts';

/** The health check grace period: twice the time from an instance's launch to its first response. */
const GRACE_SECONDS = 180;

interface InstanceGroupProps extends InstanceRoleProps {
  readonly environment: Environment;
  /** The service that the instances run. It is also part of their Name tag. */
  readonly role: ServerRole;
  readonly image: StartImage;
  readonly instanceType: string;
  readonly securityGroup: SecurityGroup;
  readonly subnetIds: readonly string[];
  readonly files: readonly SettingsFile[];
  /** The systemd timers to start. @default - none */
  readonly timers?: readonly string[];
  readonly machinesMin: number;
  readonly machinesMax: number;
  /**
   * Target groups to join. Their health checks decide when an instance is replaced. @default - none: EC2 status checks
   * only
   */
  readonly targetGroupArns?: readonly string[];
  /** How a deploy replaces instances. @default - instances are not replaced */
  readonly updatePolicy?: CfnUpdatePolicy;
}

/**
 * Creates a group of instances that have one role and no data volume.
 * Resources, in `scope`: an IAM role (`Role`), a launch template (`Template`) and an Auto Scaling group (`id`).
 * Failure behavior: an unhealthy instance is replaced in any of the group's zones.
 */
export function createInstanceGroup(scope: Construct, id: string, props: InstanceGroupProps): CfnAutoScalingGroup {
  const { environment, role, name, statements, sessions, targetGroupArns, updatePolicy } = props;
  const { profileArn } = new InstanceRole(scope, 'Role', {
    name,
    secretReader: environment.security?.roles && role,
    // `sendsLogs` adds the permissions for shipping logs.
    statements: [...statements, ...sendsLogs(environment, Stack.of(scope).region)],
    sessions,
    environment,
  });
  const template = createLaunchTemplate(scope, 'Template', {
    environment,
    name: role,
    image: props.image,
    instanceType: props.instanceType,
    profileArn,
    securityGroupIds: [props.securityGroup.groupId],
    userData: { role, files: props.files, timers: props.timers ?? [] },
  });
  const group = new CfnAutoScalingGroup(scope, id, {
    vpcZoneIdentifier: [...props.subnetIds],
    minSize: String(props.machinesMin),
    maxSize: String(props.machinesMax),
    launchTemplate: { launchTemplateId: template.attrLaunchTemplateId, version: template.attrLatestVersionNumber },
    ...(targetGroupArns === undefined ? {} : { targetGroupArns: [...targetGroupArns] }),
    healthCheckType: targetGroupArns === undefined ? 'EC2' : 'ELB',
    healthCheckGracePeriod: GRACE_SECONDS,
    tags: [{ key: 'Name', value: `${environment.name} ${role}`, propagateAtLaunch: false }],
  });
  if (updatePolicy !== undefined) group.cfnOptions.updatePolicy = updatePolicy;
  return group;
}

/**
 * An update policy for singleton groups, which terminates the old instance before launching the new one.
 * @param pauseMinutes how long the deploy then waits for the service to start. It does not check the instance's health.
 */
export function terminateOldFirst(pauseMinutes = 1): CfnUpdatePolicy {
  return {
    autoScalingRollingUpdate: {
      minInstancesInService: 0,
      maxBatchSize: 1,
      pauseTime: `PT${pauseMinutes}M`,
      // As in the CDK's L2 construct, so that Auto Scaling does not interfere with the update.
      suspendProcesses: [
        'HealthCheck',
        'ReplaceUnhealthy',
        'AZRebalance',
        'AlarmNotification',
        'ScheduledActions',
        'InstanceRefresh',
      ],
    },
  };
}

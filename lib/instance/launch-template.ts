/** Creates the launch templates for all instances. */

import { Annotations, Stack } from 'aws-cdk-lib';
import { CfnLaunchTemplate } from 'aws-cdk-lib/aws-ec2';
import type { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { keyValues } from '../key-values.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { defaultsOf, RELEASE_OF_SOURCES } from '../model/readable-settings.ts';
import { logAgentFiles, unitsBesideRole } from './log-agent.ts';
import { rejectDeployUntilBaked } from './not-baked.ts';
import { encodedUserData, type SettingsFile, type UserDataOptions } from './user-data.ts';

const ROOT_DEVICE = '/dev/sda1';
const ROOT_VOLUME_GIB = 12;

interface LaunchTemplateProps {
  readonly environment: Environment;
  /** Each instance's Name tag is the environment name followed by this value. */
  readonly name: string;
  readonly image: StartImage;
  readonly instanceType: string;
  readonly profileArn: string;
  readonly securityGroupIds: readonly string[];
  readonly userData: UserDataOptions;
  /** Extra tags for each instance and its volumes. @default - none */
  readonly tags?: Readonly<Record<string, string>>;
  /** @default - the AWS managed key for EBS */
  readonly kmsKeyId?: string;
  /** Metrics every minute rather than every five. @default true */
  readonly detailedMonitoring?: boolean;
  /** @default false */
  readonly publicAddress?: boolean;
}

/**
 * Creates a launch template with IMDSv2 only, no key pair, and an encrypted root volume that is deleted on termination.
 * Instances and volumes are tagged with their name, environment and role.
 */
export function createLaunchTemplate(scope: Construct, id: string, props: LaunchTemplateProps): CfnLaunchTemplate {
  const { environment, image, instanceType, profileArn, securityGroupIds, kmsKeyId, publicAddress = false } = props;
  const { detailedMonitoring = true } = props;
  const tags = keyValues({
    Name: `${environment.name} ${props.name}`,
    'picl-idp:environment': environment.name,
    'picl-idp:role': props.userData.role,
    ...props.tags,
    ...environment.tags,
  });
  const interfaceTags = keyValues(environment.tags ?? {});
  const { role, timers = [] } = props.userData;
  const regionName = Stack.of(scope).region;
  const allFiles = [...props.userData.files, ...logAgentFiles({ environment, regionName, role })];
  const files = allFiles.map((file) => settingsForImage(scope, file, image));
  rejectDeployUntilBaked(scope, image);
  return new CfnLaunchTemplate(scope, id, {
    launchTemplateData: {
      imageId: image.id,
      instanceType,
      iamInstanceProfile: { arn: profileArn },
      metadataOptions: { httpEndpoint: 'enabled', httpTokens: 'required', httpPutResponseHopLimit: 1 },
      monitoring: { enabled: detailedMonitoring },
      ebsOptimized: true,
      blockDeviceMappings: [
        {
          deviceName: ROOT_DEVICE,
          ebs: {
            volumeSize: ROOT_VOLUME_GIB,
            volumeType: 'gp3',
            encrypted: true,
            deleteOnTermination: true,
            ...(kmsKeyId === undefined ? {} : { kmsKeyId }),
          },
        },
      ],
      ...(publicAddress
        ? { networkInterfaces: [{ deviceIndex: 0, associatePublicIpAddress: true, groups: [...securityGroupIds] }] }
        : { securityGroupIds: [...securityGroupIds] }),
      // Otherwise a burstable instance is silently throttled when it runs out of CPU credits.
      ...(instanceType.startsWith('t') ? { creditSpecification: { cpuCredits: 'unlimited' } } : {}),
      tagSpecifications: [
        { resourceType: 'instance', tags },
        { resourceType: 'volume', tags },
        ...(interfaceTags.length === 0 ? [] : [{ resourceType: 'network-interface', tags: interfaceTags }]),
      ],
      userData: encodedUserData({
        role,
        files,
        beside: [...unitsBesideRole(files), ...timers],
        regionName,
      }),
    },
  });
}

/**
 * Omits the settings that have their default value, and sorts the others like their schema. A Cassandra node may run an
 * earlier release, which would not start with a newer setting, so that waits for the node's next image.
 */
function settingsForImage(scope: Construct, file: SettingsFile, image: StartImage): SettingsFile {
  const schemaOfSources = RELEASE_OF_SOURCES.settings[file.name];
  // The file is for a third-party program.
  if (schemaOfSources === undefined) return file;
  const schema = (image.release ?? RELEASE_OF_SOURCES).settings[file.name] ?? {};
  const settings: Record<string, string> = {};
  const defaults = defaultsOf(schema);
  for (const name of Object.keys(schema)) {
    const value = file.settings[name];
    if (value !== undefined && value !== defaults[name]) settings[name] = value;
  }
  for (const [name, value] of Object.entries(file.settings)) {
    if (name in schema || value === defaultsOf(schemaOfSources)[name]) continue;
    if (!(name in schemaOfSources)) throw new RangeError(`${file.name}.env: ${name} is not a setting`);
    const message = `${name} is omitted, because the release in ${image.id} lacks it. Give the node a newer image.`;
    Annotations.of(scope).addWarningV2(`picl-idp:omitted-${name}`, message);
  }
  return { name: file.name, settings };
}

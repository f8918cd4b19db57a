/** `picl-idp doctor` warnings about software that needs an update: old AMIs, and superseded Aurora versions. */

import type { EC2Client, Instance } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { DAY_MS } from '../../app/platform/durations.ts';
import { AURORA_ENGINE } from '../../lib/model/aurora-engine.ts';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { callRds, readCluster } from '../aws/rds.ts';
import { resourcesOf, type StackResource } from '../topology/assembly.ts';
import { AURORA_CLUSTER, isSyncStack } from '../topology/stores.ts';
import { type Check, checkEach, ok, type Result, regionsOf, warning } from './finding.ts';

const IMAGE_AGE_DAYS_MAX = 90;

const imageSubject = (region: string) => `AMI age ${region}`;

/** Checks the running instances instead of the templates, because a deploy does not restart Cassandra nodes. */
export const imageAgeCheck: Check = {
  name: 'AMI age',
  async run({ environment, stacks }) {
    const { EC2Client } = (await import('@aws-sdk/client-ec2')).default;
    return checkEach(regionsOf(stacks), {
      subject: imageSubject,
      find: (region) =>
        withClient(new EC2Client({ region }), async (client) => {
          const instances = await listRunningInstances(client, environment.name);
          if (instances.length === 0) return [];
          return { subject: imageSubject(region), ...(await checkImageAges(client, instances)) };
        }),
    });
  },
};

async function listRunningInstances(client: EC2Client, environment: string): Promise<readonly Instance[]> {
  const { paginateDescribeInstances } = (await import('@aws-sdk/client-ec2')).default;
  const Filters = [
    { Name: `tag:${ENVIRONMENT_TAG}`, Values: [environment] },
    { Name: 'instance-state-name', Values: ['running'] },
  ];
  const instances: Instance[] = [];
  for await (const { Reservations = [] } of paginateDescribeInstances({ client }, { Filters }, timeoutOptions()))
    instances.push(...Reservations.flatMap(({ Instances = [] }) => Instances));
  return instances;
}

async function checkImageAges(client: EC2Client, instances: readonly Instance[]): Promise<Result> {
  const { DescribeImagesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const instancesByImage = Map.groupBy(instances, ({ ImageId = '' }) => ImageId);
  const Filters = [{ Name: 'image-id', Values: [...instancesByImage.keys()] }];
  const describe = new DescribeImagesCommand({ Filters, IncludeDeprecated: true });
  const { Images = [] } = await client.send(describe, timeoutOptions());
  const ages = [...instancesByImage].map(([id, launched]) => {
    const label = `${id} (${rolesOf(launched).join(', ')})`;
    const createdAt = Images.find(({ ImageId }) => ImageId === id)?.CreationDate;
    if (createdAt === undefined) return { days: undefined, text: `${label} is deleted or no longer shared` };
    const days = Math.floor((Date.now() - Date.parse(createdAt)) / DAY_MS);
    return { days, text: `${label} is ${days} ${days === 1 ? 'day' : 'days'} old` };
  });
  const detail = ages.map(({ text }) => text).join('; ');
  if (ages.some(({ days = 0 }) => days > IMAGE_AGE_DAYS_MAX))
    return warning(
      detail,
      `replace AMIs older than ${IMAGE_AGE_DAYS_MAX} days with npx picl-idp release patch: see docs/operations/patching.md`,
    );
  return ages.some(({ days }) => days === undefined) ? { verdict: 'cannot-tell', detail } : ok(detail);
}

function rolesOf(instances: readonly Instance[]): readonly string[] {
  const roles = instances.map(({ Tags }) => Tags?.find(({ Key }) => Key === 'picl-idp:role')?.Value ?? 'no role');
  return [...new Set(roles)].sort();
}

const auroraSubject = ({ stack }: StackResource) =>
  `${isSyncStack(stack) ? 'Sync database' : 'MySQL'} minor version ${stack.region}`;

/** Automatic minor upgrades are off, so only the operator applies them. */
export const auroraUpdatesCheck: Check = {
  name: 'Aurora minor versions',
  run: ({ stacks }) =>
    checkEach(resourcesOf(stacks, AURORA_CLUSTER), {
      subject: auroraSubject,
      find: async (cluster) => ({ subject: auroraSubject(cluster), ...(await checkMinorVersion(cluster)) }),
    }),
};

async function checkMinorVersion({ stack, resource }: StackResource): Promise<Result> {
  const deployed = await readCluster(stack.region, String(resource.Properties?.['DBClusterIdentifier']));
  const version = deployed?.EngineVersion ?? String(resource.Properties?.['EngineVersion']);
  // Without IncludeAll, RDS omits deprecated versions, which need an upgrade the most.
  const request = { Engine: AURORA_ENGINE, EngineVersion: version, IncludeAll: true };
  const { DBEngineVersions = [] } = await callRds(stack.region, 'list engine versions', (rds) =>
    rds.describeDBEngineVersions(request, timeoutOptions()),
  );
  const listed = DBEngineVersions.find(({ EngineVersion }) => EngineVersion === version);
  if (listed === undefined) return { verdict: 'cannot-tell', detail: `RDS does not list ${version}` };
  const newest = (listed.ValidUpgradeTarget ?? [])
    .filter((target) => !target.IsMajorVersionUpgrade)
    .filter((target) => isSyncStack(stack) || target.SupportsGlobalDatabases !== false)
    .flatMap((target) => target.EngineVersion ?? [])
    .sort((left, right) => left.localeCompare(right, 'en', { numeric: true }))
    .at(-1);
  if (newest === undefined) return ok(`RDS offers no minor upgrade of ${version}`);
  const field = isSyncStack(stack) ? 'sync.mysql.engineVersion' : 'mysql.engineVersion';
  return warning(
    `${version} can be upgraded to ${newest}`,
    `raise ${field} in regions/, and deploy: see docs/operations/patching.md`,
  );
}

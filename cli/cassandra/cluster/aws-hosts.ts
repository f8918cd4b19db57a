/**
 * Manages Cassandra instances on AWS. Auto Scaling starts and replaces them, and SSM Run Command runs node commands
 * without an open port.
 */

import type { AutoScalingGroup } from '@aws-sdk/client-auto-scaling';
import type * as z from 'zod';
import type { ClusterHosts, NodeInstance } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import {
  NODE_COMMANDS,
  type NodeCommandName,
  type NodeResult,
  parseNodeParameters,
} from '../../../app/cassandra/node/commands/table.ts';
import { admissionResult } from '../../../app/cassandra/node/configuration/admit.ts';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import type { Clock } from '../../../app/platform/concurrency/waiting.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { stackName } from '../../../lib/model/names.ts';
import type { Environment } from '../../../regions/schema.ts';
import { CommandFailed, runCommand } from '../../aws/run-command.ts';
import { prepareNextVolume, retireNodeVolumes, switchToNextVolume } from './aws-volumes.ts';

/** The sidecar's command line, with the settings file from user data. Its arguments and output contain no secrets. */
const SIDECAR_COMMAND =
  '/opt/picl-idp/node/bin/node --env-file=/etc/picl-idp/ring-node.env /opt/picl-idp/release/cassandra-node.js';
const OUTPUT_CHARACTERS_MAX = 300;
const VERSION_COMMAND = '/opt/picl-idp/node/bin/node /opt/picl-idp/release/picl-idp.js --version';

type NodeName = Pick<PlannedNode, 'name' | 'dataCentre'>;

export function openAwsHosts(environment: Environment, clock: Clock = systemClock): ClusterHosts {
  return {
    startInstance: async (node) => {
      const { DesiredCapacity: desired = 0, AutoScalingGroupName: name = '' } = await readGroup(environment, node);
      if (desired === 0) await scaleToOne(node.dataCentre, name);
    },
    describeInstance: (node) => findInstance(environment, node),
    replaceInstance: async (node) => {
      const { id } = await findInstance(environment, node);
      await terminateInstance(node.dataCentre, id);
    },
    prepareVolume: async (node, snapshotId) => {
      await prepareNextVolume({ environment, node, snapshotId, clock });
    },
    newVolume: async (node, snapshotId) => {
      await switchToNextVolume({ environment, node, snapshotId, clock });
      // An instance that has the old volume attached must be replaced. The next instance attaches the new volume.
      for (const { InstanceId: id = '', LifecycleState: state } of (await readGroup(environment, node)).Instances ?? [])
        if (state?.startsWith('Terminat') !== true) await terminateInstance(node.dataCentre, id);
    },
    retire: async (node) => {
      await scaleToZero(node.dataCentre, (await readGroup(environment, node)).AutoScalingGroupName ?? '');
      await retireNodeVolumes(environment, node);
    },
    admit: async (node, mode) => {
      const { id: instanceId } = await findInstance(environment, node);
      const text = await runCommand(
        { region: node.dataCentre, instanceId, clock },
        [SIDECAR_COMMAND, 'admit', ...(mode === undefined ? [] : [mode])].join(' '),
      );
      return parseResult(text, { schema: admissionResult, command: 'admit' }).state;
    },
    runCommand: async (node, command, ...[parameters]) => {
      const line = commandLine(command, parseNodeParameters(command, parameters));
      const { id: instanceId } = await findInstance(environment, node);
      const text = await runCommand({ region: node.dataCentre, instanceId, clock }, line);
      return parseResult(text, {
        schema: NODE_COMMANDS[command].resultSchema as z.ZodType<NodeResult<typeof command>>,
        command,
      });
    },
    close: async () => undefined,
  };
}

/** @returns the version of the release in a node's image, or undefined if it is too old to have `--version`. */
export async function readNodeVersion(environment: Environment, node: NodeName): Promise<string | undefined> {
  const { id: instanceId } = await findInstance(environment, node);
  try {
    return (await runCommand({ region: node.dataCentre, instanceId, clock: systemClock }, VERSION_COMMAND)).trim();
  } catch (error) {
    if (error instanceof CommandFailed && /unknown option|Cannot find module/.test(error.message)) return undefined;
    throw error;
  }
}

async function findInstance(environment: Environment, node: NodeName): Promise<NodeInstance> {
  const { Instances: instances = [], LaunchTemplate: groupTemplate } = await readGroup(environment, node);
  // Report a terminating instance first, because Cassandra may still be running on it.
  const instance = instances.find(({ LifecycleState: state }) => state !== 'InService') ?? instances[0];
  if (instance?.InstanceId === undefined) throw new Error('it has no instance yet');
  const { InstanceId: id, LifecycleState: state, LaunchTemplate: instanceTemplate } = instance;
  if (state !== 'InService') throw new Error(`instance ${id} is ${state}`);
  const isCurrent =
    instanceTemplate?.LaunchTemplateId === groupTemplate?.LaunchTemplateId &&
    instanceTemplate?.Version === groupTemplate?.Version;
  return { id, isCurrent };
}

/** Finds the Auto Scaling group by its Name tag, because CloudFormation generates the group name. */
async function readGroup(environment: Environment, { name, dataCentre: region }: NodeName): Promise<AutoScalingGroup> {
  const { default: sdk } = await import('@aws-sdk/client-auto-scaling');
  return withClient(new sdk.AutoScalingClient({ region }), async (client) => {
    const tag = { Name: 'tag:Name', Values: [`${environment.name} ${name}`] };
    const groups: AutoScalingGroup[] = [];
    try {
      // The filter applies to each page, so a page can be empty although more follow.
      for await (const page of sdk.paginateDescribeAutoScalingGroups({ client }, { Filters: [tag] }, timeoutOptions()))
        groups.push(...(page.AutoScalingGroups ?? []));
    } catch (cause) {
      throw wrapAwsError(`cannot describe the Auto Scaling group of ${name} in ${region}`, cause);
    }
    // A group has a status only while it is being deleted.
    const group = groups.find(({ Status: deletion }) => deletion === undefined);
    if (group !== undefined) return group;
    const stack = stackName(environment, { name: region }, 'data');
    throw new Error(`${region} has no Auto Scaling group of ${name}: npx cdk deploy ${stack}`);
  });
}

async function scaleToOne(region: string, groupName: string): Promise<void> {
  const { default: sdk } = await import('@aws-sdk/client-auto-scaling');
  await withClient(new sdk.AutoScalingClient({ region }), async (client) => {
    const scaleUp = new sdk.SetDesiredCapacityCommand({ AutoScalingGroupName: groupName, DesiredCapacity: 1 });
    await client.send(scaleUp, timeoutOptions()).catch((cause: unknown) => {
      throw wrapAwsError(`cannot scale up Auto Scaling group ${groupName} in ${region}`, cause);
    });
  });
}

/** Also removes deletion protection, which CloudFormation cannot do once the group is gone from the template. */
async function scaleToZero(region: string, groupName: string): Promise<void> {
  const { default: sdk } = await import('@aws-sdk/client-auto-scaling');
  await withClient(new sdk.AutoScalingClient({ region }), async (client) => {
    const scaleDown = new sdk.UpdateAutoScalingGroupCommand({
      AutoScalingGroupName: groupName,
      DesiredCapacity: 0,
      DeletionProtection: 'none',
    });
    await client.send(scaleDown, timeoutOptions()).catch((cause: unknown) => {
      throw wrapAwsError(`cannot scale down Auto Scaling group ${groupName} in ${region}`, cause);
    });
  });
}

/** Terminates the instance so that Auto Scaling replaces it. Cassandra flushes its memtables when its unit stops. */
async function terminateInstance(region: string, instanceId: string): Promise<void> {
  const { default: sdk } = await import('@aws-sdk/client-auto-scaling');
  await withClient(new sdk.AutoScalingClient({ region }), async (client) => {
    const terminate = new sdk.TerminateInstanceInAutoScalingGroupCommand({
      InstanceId: instanceId,
      ShouldDecrementDesiredCapacity: false,
    });
    await client.send(terminate, timeoutOptions()).catch((cause: unknown) => {
      throw wrapAwsError(`cannot terminate instance ${instanceId} in ${region}`, cause);
    });
  });
}

/** Builds the shell command. Escapes `{{`, which SSM would treat as a parameter reference. */
function commandLine(command: NodeCommandName, parameters: object): string {
  if (Object.keys(parameters).length === 0) return `${SIDECAR_COMMAND} ${command}`;
  const json = JSON.stringify(parameters).replaceAll('{{', '{\\u007b').replaceAll("'", '\\u0027');
  return `${SIDECAR_COMMAND} ${command} '${json}'`;
}

function parseResult<Result>(
  text: string,
  { schema, command }: { readonly schema: z.ZodType<Result>; readonly command: string },
): Result {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Error(`the instance returned invalid JSON: "${text.slice(0, OUTPUT_CHARACTERS_MAX)}"`);
  }
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw new Error(`the instance returned an unexpected result for ${command}`);
  return parsed.data;
}

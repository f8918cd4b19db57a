/**
 * An empty AWS account on loopback, to which the real CDK CLI can deploy. It has the rehearsal's CloudFormation and
 * moto, but boots no instance.
 */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AssembledStack, asObject } from '../../cli/topology/assembly.ts';
import { instanceGroups } from '../../cli/topology/instance-groups.ts';
import type { Environment } from '../../regions/schema.ts';
import { type Moto, startMoto } from '../../tools/moto/moto.ts';
import { RDS_OFFERINGS } from '../../tools/rehearse/aurora/operations.ts';
import { accountOperations } from '../../tools/rehearse/aws/account-operations.ts';
import type { Operation } from '../../tools/rehearse/aws/api-proxy.ts';
import { changeSetOperations } from '../../tools/rehearse/aws/change-set-operations.ts';
import { addOperator } from '../../tools/rehearse/aws/operator.ts';
import { AwsApiError } from '../../tools/rehearse/aws/response.ts';
import { stackOperations } from '../../tools/rehearse/aws/stack-operations.ts';
import { sandboxEnvironment } from '../../tools/rehearse/sandbox-environment.ts';
import { createStacks } from '../../tools/rehearse/stacks.ts';
import { createDeployment } from '../../tools/trial/deploy.ts';
import { bake } from '../../tools/trial/handlers/images.ts';
import { createResourceContext } from '../../tools/trial/resource-context.ts';
import { createPublicZone } from '../../tools/trial/try-deploy.ts';
import { startAwsApi } from './aws-api.ts';
import { createPipelines, type PipelineTags } from './stand-in-pipelines.ts';

export type StandInAccount = Awaited<ReturnType<typeof startStandInAccount>>;

/** Stands for a pipeline build in `failNext` and `holdNext`. */
export const BAKE = 'bake';
const CDK_TIMEOUT_MS = 600_000;
const ADMINISTRATOR_OPERATIONS = [
  'iam:SimulatePrincipalPolicy',
  'iam:CreatePolicy',
  'iam:CreatePolicyVersion',
  'iam:DeletePolicyVersion',
  'iam:CreateRole',
  'iam:AttachRolePolicy',
  'iam:PutRolePolicy',
  'cloudformation:CreateChangeSet',
];

/** The account contains only the environment's public hosted zone. */
export async function startStandInAccount(environment: Environment) {
  const { account } = environment;
  const moto = await startMoto({ accountId: account, managedPolicies: true });
  await createPublicZone(moto, environment.publicZone);
  const deployment = createDeployment(moto);
  const emulator = { account, moto, registry: deployment.registry };
  const { runNext, ...faults } = createFaults();
  const stacks = createStacks(
    deployment,
    async () => undefined,
    ({ name, cancellation }) => runNext(name, cancellation.signal),
  );
  const pipelines = createPipelines((arn, region) => {
    const pipeline = deployment.registry.byPhysicalId(arn, region);
    if (pipeline === undefined) return undefined;
    const { Tags, ImageTags, DistributionConfigurationArn } = pipeline.declared;
    return {
      tags: Tags as PipelineTags,
      imageTags: ImageTags as PipelineTags,
      bake: async (name) => {
        await runNext(BAKE);
        await bake(createResourceContext(pipeline, emulator), DistributionConfigurationArn, name);
      },
    };
  });
  const operations: Record<string, Operation> = {
    ...accountOperations(emulator, [environment]),
    ...stackOperations({ registry: deployment.registry, deployment: stacks }),
    ...changeSetOperations(emulator, stacks),
    ...RDS_OFFERINGS,
    'autoscaling:DescribeInstanceRefreshes': () => ({ InstanceRefreshes: {} }),
    ...pipelines.operations,
  };
  // The operator policy applies to a process whose AWS_ACCESS_KEY_ID is `operator`.
  const api = await startAwsApi(moto, operations, await addOperator(emulator, environment, operations));
  const env = {
    ...api.env,
    // The CDK CLI caches the account of each access key here.
    CDK_HOME: mkdtempSync(join(tmpdir(), 'cdk-home-')),
  };
  return {
    ...emulator,
    ...faults,
    env,
    stacks,
    /** A test can add or replace handlers at any time. */
    operations,
    calls: api.calls,
    builds: pipelines.builds,
    enforce: deployment.enforce,
    setAdministrator: restrictToAdministrators(operations),
    statusOf: (name: string) => stacks.stacks.findLast((stack) => stack.name === name)?.status,
    cdk: (...cdkArguments: readonly string[]) => runCdk(cdkArguments, env),
    /** Calls moto directly, for example with `cloudwatch:SetAlarmState`. */
    call: async (region: string, name: string, parameters: object = {}) => {
      const [service = '', operation = ''] = name.split(':');
      return asObject((await moto.call({ service, region, operation, parameters })) as never);
    },
    /** Registers the recorded AMIs that these stacks launch, as if they had been baked earlier. */
    addImagesOf: (assembled: readonly AssembledStack[]) => addImages(moto, assembled),
    close: async () => {
      api.stop();
      await moto.stop();
      rmSync(env.CDK_HOME, { recursive: true, force: true });
    },
  };
}

/** Faults queue up per target, which is a stack name or `BAKE`. Each takes effect after the resources have changed. */
function createFaults() {
  type Fault = (cancellation?: AbortSignal) => Promise<unknown>;
  const queues = new Map<string, Fault[]>();
  const add = (target: string, fault: Fault) => void queues.set(target, [...(queues.get(target) ?? []), fault]);
  return {
    runNext: async (target: string, cancellation?: AbortSignal) =>
      void (await queues.get(target)?.shift()?.(cancellation)),
    /** Fails the next creation, update or build. A second call also fails that update's rollback. */
    failNext: (target: string, reason = 'injected failure') => add(target, () => Promise.reject(new Error(reason))),
    /** Keeps the next operation in progress until it is released or canceled. */
    holdNext: (target: string) => {
      const reached = Promise.withResolvers<void>();
      const released = Promise.withResolvers<void>();
      add(target, (cancellation) => {
        reached.resolve();
        cancellation?.throwIfAborted();
        cancellation?.addEventListener('abort', () => released.reject(new Error('Resource update cancelled')));
        return released.promise;
      });
      return { reached: reached.promise, release: () => released.resolve() };
    },
  };
}

/** Other callers may change stacks only through an execution role, so they cannot bootstrap. @returns the switch. */
function restrictToAdministrators(operations: Record<string, Operation>): (isAdministrator: boolean) => void {
  let isDenied = false;
  for (const name of ADMINISTRATOR_OPERATIONS) {
    const handle = operations[name];
    operations[name] = (call, caller) => {
      if (isDenied && call.parameters['RoleARN'] === undefined)
        throw new AwsApiError('AccessDenied', `User is not authorized to perform: ${name}`, 403);
      return handle?.(call, caller);
    };
  }
  return (isAdministrator) => {
    isDenied = !isAdministrator;
  };
}

async function addImages(moto: Moto, stacks: readonly AssembledStack[]): Promise<void> {
  for (const [region, regional] of Map.groupBy(stacks, (stack) => stack.region)) {
    for (const imageId of new Set(instanceGroups(regional).map((group) => group.imageId))) {
      if (imageId?.startsWith('ami-'))
        await moto.call({ service: 'ec2', region, operation: 'RegisterImage', parameters: { Name: imageId }, imageId });
    }
  }
}

function runCdk(cdkArguments: readonly string[], env: NodeJS.ProcessEnv): Promise<{ code: number; output: string }> {
  const options = { env: { ...sandboxEnvironment(process.env), ...env }, timeout: CDK_TIMEOUT_MS, maxBuffer: 2 ** 26 };
  const command = ['node_modules/aws-cdk/bin/cdk', ...cdkArguments, '--no-color', '--no-notices'];
  return new Promise((resolve) => {
    execFile(process.execPath, command, options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), output: stdout + stderr }),
    );
  });
}

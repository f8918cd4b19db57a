/**
 * Emulates the CloudFormation APIs in a rehearsal (the local emulation of AWS). `change-set-operations.ts` creates
 * the stacks, so moto (the AWS API mock) does not know them.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { DELETE_COMPLETE } from '../stack-steps.ts';
import type { Operations } from './api-proxy.ts';
import { type AwsCall, stringParameter } from './call.ts';
import type { DeployedStack, Deployment, StackEvent } from './deployment.ts';
import { AwsApiError, type ResponseValue } from './response.ts';

interface StackDeps {
  readonly registry: ResourceRegistry;
  readonly deployment: Deployment;
}

/** AWS promises no page size. A small one exposes callers that read only the first page. */
const STACKS_PER_PAGE = 4;
const EVENTS_PER_PAGE = 100;
/** The CDK CLI sleeps 5 s between polls. Delaying the response until the operation ends saves most of that. */
const CDK_POLL_WAIT_MS = 20_000;

/** Finds the stack of a call by name or ARN. A deleted stack is found only by ARN. */
export function findStack<Stack extends DeployedStack>(stacks: readonly Stack[], call: AwsCall): Stack | undefined {
  const wanted = stringParameter(call, 'StackName');
  return stacks.find(
    ({ id, name, region, status }) =>
      region === call.region && (id === wanted || (name === wanted && status !== DELETE_COMPLETE)),
  );
}

export function requireStack<Stack extends DeployedStack>(stacks: readonly Stack[], call: AwsCall): Stack {
  const stack = findStack(stacks, call);
  if (stack !== undefined) return stack;
  throw new AwsApiError('ValidationError', `Stack with id ${stringParameter(call, 'StackName')} does not exist`);
}

export function stackOperations({ registry, deployment }: StackDeps): Operations {
  const activeStacks = ({ region }: AwsCall) =>
    deployment.stacks.filter((stack) => stack.region === region && stack.status !== DELETE_COMPLETE);
  const withStack = (handle: (stack: DeployedStack, call: AwsCall) => ResponseValue | Promise<ResponseValue>) => {
    return (call: AwsCall) => handle(requireStack(deployment.stacks, call), call);
  };
  const describeResources = (stack: DeployedStack) =>
    registry.resources
      .filter((resource) => resource.stack.name === (stack.assembled ?? stack).name && stack.status !== DELETE_COMPLETE)
      .map((resource) => ({
        StackName: stack.name,
        StackId: stack.id,
        LogicalResourceId: resource.id,
        PhysicalResourceId: resource.physicalId,
        ResourceType: resource.resource.Type,
        ResourceStatus: 'CREATE_COMPLETE',
        Timestamp: toIsoTime(stack.createdAt),
        LastUpdatedTimestamp: toIsoTime(stack.createdAt),
      }));
  return {
    'cloudformation:DescribeStacks': async (call) => {
      if (stringParameter(call, 'StackName') === undefined)
        return page(call, 'Stacks', activeStacks(call).map(describeStack), STACKS_PER_PAGE);
      const stack = requireStack(deployment.stacks, call);
      if (call.userAgent?.includes('aws-cdk') && stringParameter(call, 'StackName') === stack.id)
        await Promise.race([stack.operation, sleep(CDK_POLL_WAIT_MS, undefined, { ref: false })]);
      return { Stacks: { member: [{ ...describeStack(stack), EnableTerminationProtection: stack.isProtected }] } };
    },
    'cloudformation:ListStacks': (call) =>
      page(call, 'StackSummaries', activeStacks(call).map(describeStack), STACKS_PER_PAGE),
    // CloudFormation does not preserve characters outside ASCII.
    'cloudformation:GetTemplate': withStack(({ assembled }) => ({
      TemplateBody: (assembled?.body ?? JSON.stringify(assembled?.template ?? {})).replaceAll(/\P{ASCII}/gu, '?'),
    })),
    'cloudformation:DescribeStackResources': withStack((stack) => ({
      StackResources: { member: describeResources(stack) },
    })),
    'cloudformation:ListStackResources': withStack((stack) => ({
      StackResourceSummaries: { member: describeResources(stack) },
    })),
    'cloudformation:DescribeStackResource': withStack((stack, call) => {
      const id = stringParameter(call, 'LogicalResourceId');
      const detail = describeResources(stack).find((resource) => resource.LogicalResourceId === id);
      if (detail !== undefined) return { StackResourceDetail: detail };
      throw new AwsApiError('ValidationError', `Resource ${id} does not exist for stack ${stack.name}`);
    }),
    'cloudformation:DescribeStackEvents': withStack((stack, call) => {
      const events = stack.events.map((event, index) => describeEvent(stack, event, index));
      return page(call, 'StackEvents', events, EVENTS_PER_PAGE);
    }),
    'cloudformation:ListExports': (call) => {
      const exports = activeStacks(call).flatMap(({ id, outputs }) =>
        outputs.flatMap(({ exportName, value }) =>
          exportName === undefined ? [] : [{ ExportingStackId: id, Name: exportName, Value: value }],
        ),
      );
      return { Exports: { member: exports } };
    },
    'cloudformation:DeleteStack': (call) => {
      const stack = findStack(deployment.stacks, call);
      return stack === undefined ? {} : toEmptyResponse(deployment.delete(stack));
    },
    'cloudformation:CancelUpdateStack': withStack((stack) => toEmptyResponse(deployment.cancelUpdate(stack))),
    'cloudformation:ContinueUpdateRollback': withStack((stack) => toEmptyResponse(deployment.continueRollback(stack))),
  };
}

/** Returns an empty response if the request is accepted, and converts a rejection to a ValidationError. */
async function toEmptyResponse(request: Promise<void>): Promise<ResponseValue> {
  await request.catch((error: unknown) => {
    throw new AwsApiError('ValidationError', error instanceof Error ? error.message : String(error));
  });
  return {};
}

/** Returns the newest items first. @param items oldest first, so that an added item does not shift later pages. */
function page(call: AwsCall, field: string, items: readonly ResponseValue[], size: number): ResponseValue {
  const end = Number(stringParameter(call, 'NextToken') ?? items.length);
  const start = Math.max(0, end - size);
  return { [field]: { member: items.slice(start, end).reverse() }, NextToken: start > 0 ? start : undefined };
}

function describeStack({ name, id, status, reason, createdAt, updatedAt, outputs, assembled }: DeployedStack) {
  const parameters = Object.entries(assembled?.template.Parameters ?? {});
  const member = outputs.map((output) => ({
    OutputKey: output.name,
    OutputValue: output.value,
    ExportName: output.exportName,
  }));
  return {
    StackId: id,
    StackName: name,
    CreationTime: toIsoTime(createdAt),
    StackStatus: status,
    StackStatusReason: reason,
    LastUpdatedTime: updatedAt && toIsoTime(updatedAt),
    DisableRollback: false,
    RoleARN: assembled?.executionRoleArn,
    Parameters: {
      member: parameters.map(([ParameterKey, { Default }]) => ({ ParameterKey, ParameterValue: Default })),
    },
    Tags: { member: Object.entries(assembled?.tags ?? {}).map(([Key, Value]) => ({ Key, Value })) },
    Outputs: { member },
  };
}

function describeEvent(stack: DeployedStack, event: StackEvent, index: number) {
  return {
    StackId: stack.id,
    StackName: stack.name,
    EventId: `${event.logicalId}-${index}`,
    LogicalResourceId: event.logicalId,
    PhysicalResourceId: event.physicalId,
    ResourceType: event.type,
    ResourceStatus: event.status,
    ResourceStatusReason: event.reason,
    Timestamp: toIsoTime(event.at),
  };
}

function toIsoTime(milliseconds: number): string {
  return new Date(milliseconds).toISOString();
}

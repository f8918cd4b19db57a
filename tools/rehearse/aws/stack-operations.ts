/**
 * Emulates the CloudFormation APIs in a rehearsal (the local emulation of AWS). The rehearsal deploys its stacks
 * itself, so moto (the AWS API mock) does not know them.
 */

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

export function stackOperations({ registry, deployment }: StackDeps): Operations {
  const activeStacks = ({ region }: AwsCall) =>
    deployment.stacks.filter((stack) => stack.region === region && stack.status !== DELETE_COMPLETE);
  /** Finds a stack by name or ARN. A deleted stack is found only by ARN. */
  const findStack = (call: AwsCall) => {
    const name = stringParameter(call, 'StackName');
    return deployment.stacks.find(({ id }) => id === name) ?? activeStacks(call).find((stack) => stack.name === name);
  };
  /** Wraps a handler for one stack. Requests for unknown stacks go to moto, which also produces the not-found error. */
  const withStack = (handle: (stack: DeployedStack, call: AwsCall) => ResponseValue | Promise<ResponseValue>) => {
    return (call: AwsCall) => {
      const stack = findStack(call);
      return stack && handle(stack, call);
    };
  };
  const describeResources = (stack: DeployedStack) =>
    registry.resources
      .filter((resource) => resource.stack.name === stack.name && stack.status !== DELETE_COMPLETE)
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
    'cloudformation:DescribeStacks': (call) => {
      if (stringParameter(call, 'StackName') === undefined)
        return { Stacks: { member: activeStacks(call).map(describeStack) } };
      const stack = findStack(call);
      return stack && { Stacks: { member: [describeStack(stack)] } };
    },
    'cloudformation:ListStacks': (call) => ({ StackSummaries: { member: activeStacks(call).map(describeStack) } }),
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
    'cloudformation:DescribeStackEvents': withStack((stack) => ({
      // The newest first.
      StackEvents: { member: stack.events.map((event, index) => describeEvent(stack, event, index)).reverse() },
    })),
    'cloudformation:ListExports': (call) => {
      const exports = activeStacks(call).flatMap(({ id, outputs }) =>
        outputs.flatMap(({ exportName, value }) =>
          exportName === undefined ? [] : [{ ExportingStackId: id, Name: exportName, Value: value }],
        ),
      );
      return { Exports: { member: exports } };
    },
    'cloudformation:DeleteStack': withStack((stack) =>
      stack.status === DELETE_COMPLETE ? {} : toEmptyResponse(deployment.delete(stack)),
    ),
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

function describeStack({ name, id, status, reason, createdAt, outputs }: DeployedStack) {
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
    DisableRollback: false,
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

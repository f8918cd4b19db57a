/**
 * Emulates the CloudFormation APIs in a rehearsal (the local emulation of AWS). The rehearsal deploys its stacks
 * itself, so moto (the AWS API mock) does not know them.
 */

import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { DELETE_COMPLETE } from '../stack-steps.ts';
import type { Operations } from './api-proxy.ts';
import { type AwsCall, text } from './call.ts';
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
  const find = (call: AwsCall) => {
    const name = text(call, 'StackName');
    return deployment.stacks.find(({ id }) => id === name) ?? activeStacks(call).find((stack) => stack.name === name);
  };
  /** Wraps a handler for one stack. Requests for unknown stacks go to moto, which also produces the not-found error. */
  const withStack = (handle: (stack: DeployedStack, call: AwsCall) => ResponseValue | Promise<ResponseValue>) => {
    return (call: AwsCall) => {
      const stack = find(call);
      return stack && handle(stack, call);
    };
  };
  const resources = (stack: DeployedStack) =>
    registry.resources
      .filter((one) => one.stack.name === stack.name && stack.status !== DELETE_COMPLETE)
      .map((one) => ({
        StackName: stack.name,
        StackId: stack.id,
        LogicalResourceId: one.id,
        PhysicalResourceId: one.physicalId,
        ResourceType: one.resource.Type,
        ResourceStatus: 'CREATE_COMPLETE',
        Timestamp: timeOf(stack.createdAt),
        LastUpdatedTimestamp: timeOf(stack.createdAt),
      }));
  return {
    'cloudformation:DescribeStacks': (call) => {
      if (text(call, 'StackName') === undefined) return { Stacks: { member: activeStacks(call).map(describe) } };
      const stack = find(call);
      return stack && { Stacks: { member: [describe(stack)] } };
    },
    'cloudformation:ListStacks': (call) => ({ StackSummaries: { member: activeStacks(call).map(describe) } }),
    'cloudformation:DescribeStackResources': withStack((stack) => ({ StackResources: { member: resources(stack) } })),
    'cloudformation:ListStackResources': withStack((stack) => ({
      StackResourceSummaries: { member: resources(stack) },
    })),
    'cloudformation:DescribeStackResource': withStack((stack, call) => {
      const id = text(call, 'LogicalResourceId');
      const found = resources(stack).find((one) => one.LogicalResourceId === id);
      if (found !== undefined) return { StackResourceDetail: found };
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
      stack.status === DELETE_COMPLETE ? {} : accepted(deployment.delete(stack)),
    ),
    'cloudformation:CancelUpdateStack': withStack((stack) => accepted(deployment.cancelUpdate(stack))),
    'cloudformation:ContinueUpdateRollback': withStack((stack) => accepted(deployment.continueRollback(stack))),
  };
}

/** Returns an empty response if the request is accepted, and converts a rejection to a ValidationError. */
async function accepted(request: Promise<void>): Promise<ResponseValue> {
  await request.catch((error: unknown) => {
    throw new AwsApiError('ValidationError', error instanceof Error ? error.message : String(error));
  });
  return {};
}

function describe({ name, id, status, reason, createdAt, outputs }: DeployedStack) {
  const member = outputs.map((one) => ({ OutputKey: one.name, OutputValue: one.value, ExportName: one.exportName }));
  return {
    StackId: id,
    StackName: name,
    CreationTime: timeOf(createdAt),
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
    Timestamp: timeOf(event.at),
  };
}

function timeOf(milliseconds: number): string {
  return new Date(milliseconds).toISOString();
}

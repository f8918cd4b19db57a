/**
 * A fake CloudFormation whose deletions fail asynchronously with stack events, as on AWS. Moto can fail only
 * synchronously.
 */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface FailingCloudFormation {
  readonly url: string;
  /** The number of DeleteStack calls for a stack. */
  readonly asked: (stack: string) => number;
  stop(): Promise<void>;
}

/**
 * Starts the server, which treats every stack name as existing.
 * @param failures the number of deletions that fail before one succeeds, by stack name. @default none
 * @param reason the status reason of the failure.
 * @param how `cancelled` aborts the deletion and leaves the stack unchanged.
 */
export async function serveFailing(
  failures: Readonly<Record<string, number>>,
  reason: string,
  how: 'failed' | 'cancelled' = 'failed',
): Promise<FailingCloudFormation> {
  const asked = new Map<string, number>();
  const deleteCount = (name: string) => asked.get(name) ?? 0;
  const status = (name: string) => {
    if (deleteCount(name) === 0) return 'CREATE_COMPLETE';
    if (deleteCount(name) > (failures[name] ?? 0)) return 'DELETE_COMPLETE';
    return how === 'failed' ? 'DELETE_FAILED' : 'UPDATE_COMPLETE';
  };
  const arnOf = (name: string) => `arn:aws:cloudformation:us-east-1:123456789012:stack/${name}/1`;
  const event = (id: string, physicalId: string, state: string, why: string) =>
    `<member><EventId>1</EventId><StackId>x</StackId><StackName>x</StackName><LogicalResourceId>${id}</LogicalResourceId><PhysicalResourceId>${physicalId}</PhysicalResourceId><ResourceStatus>${state}</ResourceStatus><ResourceStatusReason>${why}</ResourceStatusReason><Timestamp>2026-01-01T00:00:00Z</Timestamp></member>`;
  const handlers: Readonly<Record<string, (name: string) => string>> = {
    DescribeStacks: (name) =>
      `<Stacks><member><StackId>${arnOf(name)}</StackId><StackName>${name}</StackName><CreationTime>2026-01-01T00:00:00Z</CreationTime><StackStatus>${status(name)}</StackStatus><StackStatusReason>${reason}</StackStatusReason></member></Stacks>`,
    DeleteStack: (name) => {
      asked.set(name, deleteCount(name) + 1);
      return '';
    },
    // Newest first. Only the first failure of the latest attempt is the root cause.
    DescribeStackEvents: (name) =>
      `<StackEvents>${[
        event('x', arnOf(name), 'DELETE_FAILED', 'The following resource(s) failed to delete: [Queue, Topic].'),
        event('Queue', 'queue', 'DELETE_FAILED', 'Resource deletion cancelled'),
        event('Topic', 'topic', 'DELETE_FAILED', reason),
        event('x', arnOf(name), 'DELETE_IN_PROGRESS', 'User Initiated'),
        event('Old', 'old', 'DELETE_FAILED', 'an earlier attempt'),
      ].join('')}</StackEvents>`,
  };
  const server = createServer(async (request, response) => {
    const body = new URLSearchParams(Buffer.concat(await request.toArray()).toString());
    const action = body.get('Action') ?? '';
    const [, name = ''] = /^(?:arn:.*:stack\/)?([^/]+)/.exec(body.get('StackName') ?? '') ?? [];
    const content = handlers[action]?.(name) ?? '';
    response.setHeader('content-type', 'text/xml');
    response.end(`<${action}Response><${action}Result>${content}</${action}Result></${action}Response>`);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    asked: deleteCount,
    stop: () =>
      new Promise((resolve) => {
        server.closeAllConnections();
        server.close(() => resolve());
      }),
  };
}

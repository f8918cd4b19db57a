/** The rehearsal's AWS API on loopback: handlers answer what moto lacks, and moto answers the rest. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Moto } from '../../tools/moto/moto.ts';
import { type ApiProxyDeps, createApiProxy, type Operations } from '../../tools/rehearse/aws/api-proxy.ts';
import type { AwsCall } from '../../tools/rehearse/aws/call.ts';
import { createCallLog } from '../../tools/rehearse/aws/call-log.ts';

export type AwsApi = Awaited<ReturnType<typeof startAwsApi>>;

/** @param operations a test can add or replace handlers at any time. */
export async function startAwsApi(moto: Moto, operations: Operations, checkOperator?: ApiProxyDeps['checkOperator']) {
  const log = createCallLog();
  const received: AwsCall[] = [];
  const server = createApiProxy({
    motoUrl: moto.url,
    machines: { running: [] },
    operations,
    log,
    checkAccess: async () => undefined,
    checkOperator: async (call) => {
      received.push(call);
      return checkOperator?.(call);
    },
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    env: { ...moto.environment, AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    calls: log.calls,
    parametersOf: (name: string) =>
      received.filter(({ operation }) => operation === name).map(({ parameters }) => parameters),
    stop: () => server.close().closeAllConnections(),
  };
}

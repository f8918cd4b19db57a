/** An AWS account on loopback with only the calls that tunnels and Run Command need. It sets this process's variables. */

import { exec } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';

export async function startSsmAccount(account: string, cleanup: AsyncDisposableStack) {
  const state = {
    instances: ['i-online'],
    lostRegion: '',
    /** The local port to which sessions lead. */
    port: 0,
    /** Stands in for the box's data folder. */
    dataFolder: '',
    secret: '',
    /** `REGION INSTANCE HOST` of each session. */
    sessions: [] as string[],
    terminatedCount: 0,
    commandOutput: '',
    /** The scripts that Run Command has received. */
    scripts: [] as string[],
    /** The value of any parameter. */
    parameter: '',
  };
  const operations: Record<string, (body: string, region: string) => unknown> = {
    GetCallerIdentity: () => `<GetCallerIdentityResult><Account>${account}</Account></GetCallerIdentityResult>`,
    DescribeInstances: () => {
      const items = state.instances.map((id) => `<item><instanceId>${id}</instanceId></item>`);
      return `<reservationSet><item><instancesSet>${items.join('')}</instancesSet></item></reservationSet>`;
    },
    GetSecretValue: () => ({ SecretString: state.secret }),
    StartSession: (body, region) => {
      const { Target, Parameters } = JSON.parse(body);
      if (Target === 'i-offline') return undefined;
      state.sessions.push(`${region} ${Target} ${Parameters.host}`);
      return { SessionId: 'session', StreamUrl: String(state.port) };
    },
    TerminateSession: () => ({ SessionId: String(++state.terminatedCount) }),
    SendCommand: async (body) => {
      const script = String(JSON.parse(body).Parameters.commands)
        .replace('/opt/picl-idp/node/bin/node', process.execPath)
        .replace('/opt/picl-idp/release/picl-idp.js', resolve('app/cli/picl-idp.ts'))
        .replace('/var/lib/picl-idp/box', state.dataFolder);
      state.scripts.push(script);
      state.commandOutput = (await promisify(exec)(script, { env: process.env })).stdout;
      return { Command: { CommandId: 'command' } };
    },
    PutParameter: (body) => {
      state.parameter = JSON.parse(body).Value;
      return {};
    },
    GetParameter: () => ({ Parameter: { Value: state.parameter } }),
    GetCommandInvocation: () => ({ Status: 'Success', StandardOutputContent: state.commandOutput }),
  };
  const server = createServer(async (request, reply) => {
    const body = await text(request);
    const name = String(request.headers['x-amz-target']).split('.')[1] ?? new URLSearchParams(body).get('Action');
    const region = request.headers.authorization?.split('/')[2] ?? '';
    const result = region === state.lostRegion ? undefined : await operations[String(name)]?.(body, region);
    if (result === undefined) reply.writeHead(400).end('{"__type":"TargetNotConnected"}');
    else reply.end(typeof result === 'string' ? `<Response>${result}</Response>` : JSON.stringify(result));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => server.close().closeAllConnections());
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    PATH: [resolve('test/cli/mysql/support'), dirname(process.execPath), process.env['PATH']].join(delimiter),
  };
  Object.assign(process.env, env);
  return Object.assign(state, { env });
}

/**
 * A fake Session Manager plugin that opens a shell or forwards a port on an instance in a rehearsal (the local
 * emulation of AWS). It takes the same arguments as the AWS plugin: the StartSession response (or the name of a
 * variable that holds it), region, operation, profile, StartSession request and endpoint.
 */

import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import * as z from 'zod';
import { STREAM_PREFIX } from '../aws/session-operations.ts';
import { forwardThroughInstance } from './port-forwarding.ts';

const sessionSchema = z.object({ SessionId: z.string(), StreamUrl: z.string().startsWith(STREAM_PREFIX) });
const requestSchema = z.object({
  DocumentName: z.string().default('SSM-SessionManagerRunShell'),
  Parameters: z.record(z.string(), z.array(z.string())).default({}),
});
type Request = z.infer<typeof requestSchema>;

const [response = '', , , , request = '{}'] = process.argv.slice(2);
const { SessionId, StreamUrl } = sessionSchema.parse(JSON.parse(process.env[response] ?? response));
const instanceName = StreamUrl.slice(STREAM_PREFIX.length);
const sessionRequest = requestSchema.parse(JSON.parse(request));

console.log(`\nStarting session with SessionId: ${SessionId}`);
if (sessionRequest.DocumentName.startsWith('AWS-StartPortForwardingSession')) await forwardPort(sessionRequest);
else openShell(sessionRequest);

async function forwardPort({ Parameters: parameters }: Request): Promise<void> {
  const [host = 'localhost'] = parameters['host'] ?? [];
  const [port] = parameters['portNumber'] ?? [];
  const [localPort = '0'] = parameters['localPortNumber'] ?? [];
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(Number(localPort), '127.0.0.1', resolve);
  });
  const forwarder = forwardThroughInstance(instanceName, server, { host, port: Number(port) });
  forwarder.once('exit', (code) => process.exit(code ?? 1));
  console.log(`Port ${localPort} opened for sessionId ${SessionId}.\nWaiting for connections...`);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => forwarder.kill());
}

function openShell({ Parameters: parameters }: Request): void {
  const command = parameters['command'] === undefined ? [] : ['-c', parameters['command'].join(' ')];
  const shell = spawn(
    'nsenter',
    [`--target=${findInitPid(instanceName)}`, '--all', '--wdns=/', '/bin/sh', ...command],
    {
      env: {
        PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
        HOME: '/root',
        TERM: process.env['TERM'],
      },
      stdio: 'inherit',
    },
  );
  // The terminal also sends these signals to the shell, which handles them.
  for (const signal of ['SIGINT', 'SIGQUIT'] as const) process.on(signal, () => undefined);
  shell.once('error', (error) => console.error(error.message));
  shell.once('close', (code) => process.exit(code ?? 1));
}

/** Finds a container's init process by its network namespace. */
function findInitPid(name: string): string {
  const namespaceInode = statSync(`/run/netns/${name}`).ino;
  const isContainerInit = (pid: string) => {
    try {
      return (
        statSync(`/proc/${pid}/ns/net`).ino === namespaceInode &&
        /^NSpid:.*\t1$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
      );
    } catch {
      return false; // The process has just exited.
    }
  };
  const initPid = readdirSync('/proc').find((pid) => /^\d+$/.test(pid) && isContainerInit(pid));
  if (initPid === undefined) throw new Error(`instance ${name} is not running`);
  return initPid;
}

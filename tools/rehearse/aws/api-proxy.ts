/**
 * The AWS API endpoint of a rehearsal (the local emulation of AWS). This proxy authorizes the caller, handles the
 * operations that moto (the AWS API mock) lacks, and forwards all other requests to moto unchanged.
 */

import {
  createServer,
  request as forward,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { InstanceManager, RehearsalCa, RunningInstance } from '../types.ts';
import { type AwsCall, parseAwsCall } from './call.ts';
import { type CallLog, toLoggedCall } from './call-log.ts';
import { findInstanceByAccessKey } from './credentials.ts';
import { AwsApiError, type AwsResponse, type ResponseValue, serializeError, serializeResponse } from './response.ts';

/**
 * Handles one API operation. Returns the output with wire protocol field names, or undefined to forward the request to
 * moto.
 * @throws AwsApiError
 */
export type Operation = (
  call: AwsCall,
  caller: RunningInstance | undefined,
) => Promise<ResponseValue | undefined> | ResponseValue | undefined;

/** Handlers keyed by service and operation, such as `ssm:SendCommand`. */
export type Operations = Readonly<Record<string, Operation>>;

export interface ApiProxyDeps {
  readonly motoUrl: string;
  readonly machines: Pick<InstanceManager, 'running'>;
  readonly operations: Operations;
  /**
   * Returns the access-denied message, or undefined if the call is allowed. `address` is the request's source IP
   * address.
   */
  readonly checkAccess: (call: AwsCall, instance: RunningInstance, address: string) => Promise<string | undefined>;
  /** The same for a call that no instance has signed. @default - such calls are allowed */
  readonly checkOperator?: (call: AwsCall) => Promise<string | undefined>;
  readonly log: CallLog;
}

const BODY_BYTES_MAX = 2 ** 26;
/** Hop-by-hop headers, which a proxy must not forward. */
const HOP_HEADERS = ['connection', 'keep-alive', 'transfer-encoding', 'expect'];
const AWS_HOST_NAME = /^[a-z0-9.-]+\.(amazonaws\.com|api\.aws)$/;

export function createApiProxy(deps: ApiProxyDeps): Server {
  return createServer(createListener(deps));
}

/** @param ca issues a certificate for any AWS host name that a client requests through SNI. */
export function createTlsApiProxy(deps: ApiProxyDeps, ca: RehearsalCa): TlsServer {
  const contexts = new Map<string, Promise<SecureContext>>();
  const contextFor = async (name: string) => {
    const { certificate: cert, privateKey: key } = await ca.issue([name]);
    return createSecureContext({ cert, key });
  };
  const options = {
    SNICallback: (name: string, done: (error: Error | null, context?: SecureContext) => void) => {
      if (!AWS_HOST_NAME.test(name)) return done(new Error(`${name} is not an AWS host name`));
      const context = contexts.getOrInsertComputed(name, () => contextFor(name));
      context.then((secureContext) => done(null, secureContext), done);
    },
  };
  return createTlsServer(options, createListener(deps));
}

function createListener(deps: ApiProxyDeps): RequestListener {
  return (request, response) => {
    respond(deps, request, response).catch((error: unknown) => {
      // Moto has exited, or the request is malformed.
      if (!response.headersSent) response.writeHead(500, { 'content-type': 'text/plain' });
      response.end(`the rehearsal failed: ${error instanceof Error ? error.message : String(error)}`);
    });
  };
}

async function respond(deps: ApiProxyDeps, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const body = await readBody(request).catch(() => undefined);
  if (body === undefined) {
    response.writeHead(413, { connection: 'close' }).end();
    return;
  }
  const { method = 'GET', url = '/', headers } = request;
  const call = parseAwsCall({ method, url, headers, body });
  const instance = findInstanceByAccessKey(deps.machines.running, call.accessKeyId);
  const address = request.socket.remoteAddress?.replace('::ffff:', '') ?? '';
  const denialMessage = await (instance ? deps.checkAccess(call, instance, address) : deps.checkOperator?.(call));
  const localResponse =
    denialMessage === undefined ? await handleLocally(deps, call, instance) : accessDeniedResponse(call, denialMessage);
  if (localResponse !== undefined)
    response.writeHead(localResponse.status, localResponse.headers).end(localResponse.body);
  const status = localResponse?.status ?? (await forwardToMoto(deps.motoUrl, { request, response, body }));
  deps.log.add(toLoggedCall(call, { machine: instance, refusal: denialMessage, status }));
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) throw new RangeError(`the request body exceeds ${BODY_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

async function handleLocally(
  { operations }: ApiProxyDeps,
  call: AwsCall,
  instance: RunningInstance | undefined,
): Promise<AwsResponse | undefined> {
  try {
    const output = await operations[`${call.service}:${call.operation}`]?.(call, instance);
    return output === undefined ? undefined : serializeResponse(call, output);
  } catch (error) {
    if (error instanceof AwsApiError) return serializeError(call, error);
    const reason = error instanceof Error ? error.message : String(error);
    return serializeError(call, new AwsApiError('InternalFailure', `the rehearsal failed: ${reason}`, 500));
  }
}

/** Protocols and services whose access-denied error code is not `AccessDenied`. */
const ACCESS_DENIED_CODES: Readonly<Record<string, string>> = {
  ec2: 'UnauthorizedOperation',
  json: 'AccessDeniedException',
  'rest-json': 'AccessDeniedException',
  sns: 'AuthorizationError',
};

function accessDeniedResponse(call: AwsCall, denialMessage: string): AwsResponse {
  const code = ACCESS_DENIED_CODES[call.service] ?? ACCESS_DENIED_CODES[call.protocol] ?? 'AccessDenied';
  return serializeError(call, new AwsApiError(code, denialMessage, call.protocol === 'json' ? 400 : 403));
}

/** @returns the status of moto's response, or 0 if the client disconnected first. */
function forwardToMoto(
  motoUrl: string,
  { request, response, body }: { request: IncomingMessage; response: ServerResponse; body: Buffer },
): Promise<number> {
  const { method = 'GET', url = '/' } = request;
  return new Promise((resolve) => {
    let status = 0;
    const motoRequest = forward(new URL(motoUrl), {
      method,
      path: url,
      headers: withoutHopHeaders(request.headers),
      agent: false,
    });
    motoRequest.once('response', (motoResponse) => {
      status = motoResponse.statusCode ?? 502;
      response.writeHead(status, withoutHopHeaders(motoResponse.headers));
      motoResponse.pipe(response);
    });
    motoRequest.once('error', () => {
      if (!response.headersSent) response.writeHead(502);
      response.end();
    });
    // A client that long-polls a queue may disconnect before a message arrives.
    response.once('close', () => {
      motoRequest.destroy();
      resolve(status);
    });
    motoRequest.end(body);
  });
}

function withoutHopHeaders<Headers extends object>(headers: Headers): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_HEADERS.includes(name))) as Headers;
}

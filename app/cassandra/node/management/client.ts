/** JMX client for Cassandra, using the Jolokia HTTP agent on the loopback address. */

import { Pool } from 'undici';
import * as z from 'zod';

const PATH = '/jolokia/';
/** The Origin header that Jolokia requires. A web page in a local browser cannot forge it. */
export const MANAGEMENT_ORIGIN = 'http://cassandra-node';
/** Default request timeout. It is short, so that a paused JVM does not block health checks. */
const TIMEOUT_MS = 2000;
/** Response size limit. It is far above any expected response, and far below a dump of all MBeans. */
const MAX_RESPONSE_BYTES = 1_048_576;
const CONNECTIONS_MAX = 2;
const MAX_PENDING_REQUESTS = 16;

type ManagementErrorCode =
  /** No response: Cassandra is stopped or stalled. */
  | 'UNREACHABLE'
  /** An error response: the MBean is not registered yet, or the operation failed. */
  | 'REFUSED'
  /** A response that does not match the expected schema. */
  | 'UNEXPECTED';

export class ManagementError extends Error {
  override readonly name = 'ManagementError';
  readonly code: ManagementErrorCode;
  constructor(code: ManagementErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** A Jolokia request and the schema of its result. */
export interface JmxRequest<Result> {
  /** Describes the request in error messages. */
  readonly description: string;
  readonly request: Readonly<Record<string, unknown>>;
  readonly resultSchema: z.ZodType<Result>;
}

export type JmxResults<Requests extends readonly JmxRequest<unknown>[]> = {
  -readonly [Index in keyof Requests]: Requests[Index] extends JmxRequest<infer Answer> ? Answer : never;
};

export interface ManagementClient {
  /**
   * Sends the requests as one batch.
   * @returns the results, in request order.
   * @throws ManagementError if any request fails. The others may still have been executed.
   */
  request<const Requests extends readonly JmxRequest<unknown>[]>(...batch: Requests): Promise<JmxResults<Requests>>;
  close(): Promise<void>;
}

/**
 * Builds a request that reads MBean attributes. @param mbean for example `org.apache.cassandra.db:type=StorageService`.
 */
export function jmxRead<Shape extends z.ZodRawShape>(
  mbean: string,
  attributes: Shape,
): JmxRequest<z.infer<z.ZodObject<Shape>>> {
  const attribute = Object.keys(attributes);
  return {
    description: `reading ${attribute.join(', ')} of ${mbean}`,
    request: { type: 'read', mbean, attribute },
    resultSchema: z.object(attributes),
  };
}

/** Builds a request that sets an attribute until the next restart. The result is the previous value. */
export function jmxWrite(mbean: string, attribute: string, value: string | number | boolean): JmxRequest<unknown> {
  return {
    description: `setting ${attribute} of ${mbean}`,
    request: { type: 'write', mbean, attribute, value },
    resultSchema: z.unknown(),
  };
}

/**
 * Builds a request that invokes an operation. An overloaded one needs its signature, as in
 * `getDatacenter(java.lang.String)`.
 */
export function jmxExec<Result>(
  mbean: string,
  { operation, parameters }: { readonly operation: string; readonly parameters: readonly unknown[] },
  resultSchema: z.ZodType<Result>,
): JmxRequest<Result> {
  return {
    description: `calling ${operation} of ${mbean}`,
    request: { type: 'exec', mbean, operation, arguments: parameters },
    resultSchema,
  };
}

const REPLIES = z.array(
  z.union([
    z.object({ status: z.literal(200), value: z.unknown() }),
    z.object({ status: z.number(), error: z.string() }),
  ]),
);

/** Returns the URL of the local Jolokia agent. */
export function managementUrl(port: number): string {
  return `http://127.0.0.1:${port}`;
}

export function createManagementClient({
  url,
  timeoutMs = TIMEOUT_MS,
}: {
  readonly url: string;
  /** Timeout for the complete response. @default 2,000 */
  readonly timeoutMs?: number;
}): ManagementClient {
  const pool = new Pool(url, {
    connections: CONNECTIONS_MAX,
    pipelining: 1,
    connectTimeout: timeoutMs,
    headersTimeout: timeoutMs,
    bodyTimeout: timeoutMs,
    maxResponseSize: MAX_RESPONSE_BYTES,
  });
  let pending = 0;

  const send = async (requests: readonly unknown[]): Promise<unknown> => {
    if (pending >= MAX_PENDING_REQUESTS) throw unreachable(`more than ${MAX_PENDING_REQUESTS} requests are pending`);
    pending += 1;
    try {
      const { statusCode, body } = await pool.request({
        method: 'POST',
        path: PATH,
        headers: { 'content-type': 'application/json', origin: MANAGEMENT_ORIGIN },
        body: JSON.stringify(requests),
        signal: AbortSignal.timeout(timeoutMs),
      });
      const text = await body.text();
      if (statusCode !== 200) throw unexpected(`HTTP status ${statusCode}`);
      return parse(text);
    } catch (cause) {
      if (cause instanceof ManagementError) throw cause;
      throw unreachable(cause instanceof Error ? cause.message : String(cause), { cause });
    } finally {
      pending -= 1;
    }
  };

  return {
    request: async <const Requests extends readonly JmxRequest<unknown>[]>(...batch: Requests) => {
      const replies = REPLIES.safeParse(await send(batch.map(({ request }) => request)));
      if (!replies.success || replies.data.length !== batch.length)
        throw unexpected(`expected ${batch.length} results`);
      return batch.map((entry, index) => parseReply(entry, replies.data[index])) as JmxResults<Requests>;
    },
    close: () => pool.destroy(),
  };
}

function parseReply<Result>(
  { description, resultSchema }: JmxRequest<Result>,
  reply: z.infer<typeof REPLIES>[number] | undefined,
) {
  if (reply === undefined || 'error' in reply)
    throw new ManagementError(
      'REFUSED',
      `Cassandra refused ${description}: ${reply?.error.split('\n')[0] ?? 'no answer'}`,
    );
  const parsed = resultSchema.safeParse(reply.value);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw unexpected(`${description} returned an invalid value: ${issue?.path.join('.')}: ${issue?.message}`);
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw unexpected('the body is not JSON', { cause });
  }
}

function unreachable(reason: string, options?: ErrorOptions): ManagementError {
  return new ManagementError('UNREACHABLE', `Cassandra's JMX endpoint is not responding: ${reason}`, options);
}

function unexpected(reason: string, options?: ErrorOptions): ManagementError {
  return new ManagementError('UNEXPECTED', `unexpected JMX response from Cassandra: ${reason}`, options);
}

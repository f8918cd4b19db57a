/** Sends a check's requests to one region. The errors name the route, and say which side is at fault. */

import { Agent, buildConnector, type Dispatcher, fetch } from 'undici';
import { SERVICE_ERRORS } from '../../domain/accounts/service-errors.ts';
import { explain } from '../../platform/text/explain.ts';
import { tryParseJson } from '../../platform/text/json-depth.ts';
import { CheckError } from './checklist.ts';

const REQUEST_TIMEOUT_MS = 30_000;
const RESPONSE_BYTES_MAX = 1_048_576;
const DETAIL_CHARACTERS_MAX = 200;
/** The operator's resolver, network or TLS proxy is at fault, or the public zone is not delegated yet. */
const LOCAL_NETWORK_ERROR =
  /ENOTFOUND|EAI_AGAIN|ENETUNREACH|ENETDOWN|local issuer certificate|self-signed certificate in/;
/** Three wrong passwords or five wrong codes start a block, which would also fail the checks after a rollback. */
const FINAL_ERRNOS = [SERVICE_ERRORS.INCORRECT_PASSWORD.errno, SERVICE_ERRORS.INCORRECT_BACKUP_CODE.errno];

/** Like `fetch`, but rejects unless the response has the expected status, which by default is 200. */
export type CheckedFetch = (
  url: Parameters<typeof globalThis.fetch>[0],
  init?: RequestInit & { readonly expectedStatus?: number },
) => Promise<Response>;

/** The public services, as a user reaches them. */
export interface UserTarget {
  readonly accountsUrl: string;
  readonly tokensUrl: string;
  readonly fetch: CheckedFetch;
}

/** @param hostOf the host to connect to for a name. Requests keep that name, because Hawk signatures cover it. */
export function createDispatcher(hostOf: (name: string) => string): Dispatcher {
  const connect = buildConnector({ timeout: REQUEST_TIMEOUT_MS });
  return new Agent({
    maxResponseSize: RESPONSE_BYTES_MAX,
    connect: (options, callback) => connect({ ...options, hostname: hostOf(options.hostname) }, callback),
  });
}

/** Returns a `fetch` that throws a CheckError with the route, unless the response has the expected status. */
export function checkedFetch(dispatcher: Dispatcher): CheckedFetch {
  return async (url, { expectedStatus, ...init } = {}) => {
    const route = `${init.method ?? 'GET'} ${new URL(String(url)).pathname}`;
    const noResponse = (error: unknown): never => {
      const reason = explain(error);
      throw new CheckError(LOCAL_NETWORK_ERROR.test(reason) ? 'inconclusive' : 'failed', `${route}: ${reason}`);
    };
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await fetch(String(url), { ...(init as object), dispatcher, signal }).catch(noResponse);
    const body = await response.text().catch(noResponse);
    const { status } = response;
    // The client library corrects the operator's clock with `serverTime`, and retries.
    const isClockWrong = expectedStatus === undefined && status === 401 && body.includes('"serverTime"');
    if (status === (expectedStatus ?? 200) || isClockWrong) {
      // Without a type, `Response` would add its own.
      const headers = { 'content-type': 'none', ...Object.fromEntries(response.headers) };
      return new Response(status === 304 ? null : body, { status, headers });
    }
    throw statusError({ route, status, body, expectedStatus: expectedStatus ?? 200 });
  };
}

interface UnexpectedResponse {
  readonly route: string;
  readonly status: number;
  readonly body: string;
  readonly expectedStatus: number;
}

function statusError({ route, status, body, expectedStatus }: UnexpectedResponse): CheckError {
  const excerpt = body.replace(/[^!-~]+/g, ' ').slice(0, DETAIL_CHARACTERS_MAX);
  // The service's own errors are JSON. The firewall blocks addresses with a bad reputation, such as shared CI runners.
  const isCallerBlocked = status === 429 || (status === 403 && !body.startsWith('{'));
  // Only this command writes the account's records, so no outage or delay explains a misjudged precondition.
  const isPreconditionWrong = status === 412 || (expectedStatus === 412 && status === 200);
  const { errno } = Object(tryParseJson(body));
  const isFinal = isPreconditionWrong || FINAL_ERRNOS.includes(errno);
  const expectation = expectedStatus === 200 ? '' : ` instead of ${expectedStatus}`;
  const detail = `${route} returned ${status}${expectation} ${excerpt}`.trim();
  return new CheckError(isCallerBlocked ? 'inconclusive' : 'failed', detail, { isFinal, errno });
}

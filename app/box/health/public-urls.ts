/**
 * Warns if the public URLs of a box (the single-host deployment) do not lead to its services. This is no health check:
 * some hosts cannot reach their own name, and some proxies route only to a server that is already healthy.
 */

import type { IncomingMessage } from 'node:http';
import { HOUR_MS, MINUTE_MS } from '../../platform/durations.ts';
import { privateCaAdvice } from '../../platform/http/extra-ca.ts';
import type { Log } from '../../platform/log/log.ts';
import type { BoxConfig } from '../options/config.ts';
import { hasPublicStorageUrl } from '../plan/built-in-storage.ts';
import type { BoxPlan } from '../plan/roles.ts';
import { httpGet } from './health-checks.ts';

/** For a box whose heartbeat nobody requests. By then, a proxy that has started with it has its certificate. */
const FIRST_CHECK_AFTER_MS = MINUTE_MS;
/** A passing check is repeated rarely, because its requests appear in the log and metrics as rejected. */
const REPEAT_AFTER_PASS_MS = HOUR_MS;
const REPEAT_AFTER_FAILURE_MS = 10_000;
const WARNING =
  'a public URL does not lead to this server; ignore this if users can sync, because the server does not need to reach it';
/** The statuses that a login proxy returns for a request without its cookie. */
const LOGIN_STATUSES = [302, 303, 307, 401, 403];

interface Probe {
  readonly url: string;
  readonly service: string;
  readonly isFromService: (response: IncomingMessage) => boolean;
}

/** Returns a request for each service whose URL the operator has set. */
export function publicProbes(
  config: BoxConfig,
  { publicUrl, tokenEndpoint, builtInStorage, externalAccounts }: BoxPlan,
): Probe[] {
  const probes: Probe[] = [];
  const rejectsWith = (header: string) => (response: IncomingMessage) =>
    response.statusCode === 401 && header in response.headers;
  if (config.BOX_PUBLIC_URL !== undefined && externalAccounts === undefined)
    probes.push({
      url: `${publicUrl}/v1/jwks`,
      service: 'accounts service',
      isFromService: ({ statusCode, headers }) => statusCode === 200 && /json/.test(headers['content-type'] ?? ''),
    });
  if (config.BOX_TOKEN_URL !== undefined && tokenEndpoint !== undefined)
    probes.push({ url: tokenEndpoint, service: 'token server', isFromService: rejectsWith('x-timestamp') });
  if (builtInStorage !== undefined && hasPublicStorageUrl(config))
    probes.push({
      url: `${builtInStorage.node}/1.5/0/info/collections`,
      service: 'storage service',
      isFromService: rejectsWith('x-weave-timestamp'),
    });
  return probes;
}

/**
 * Checks the URLs within a minute. Each problem is logged once, and so is the recovery.
 * @returns a function for each heartbeat to call, which checks them if that is due and never rejects
 */
export function watchPublicUrls(
  probes: readonly Probe[],
  { ca, log }: { ca: string | undefined; log: Log },
): () => Promise<void> {
  let dueAt = 0;
  let lastProblem: string | undefined;
  const check = async () => {
    if (performance.now() < dueAt) return;
    dueAt = Number.POSITIVE_INFINITY;
    const problem = await findProblem(probes, ca);
    dueAt = performance.now() + (problem === undefined ? REPEAT_AFTER_PASS_MS : REPEAT_AFTER_FAILURE_MS);
    if (problem === lastProblem) return;
    lastProblem = problem;
    if (problem === undefined) log.info('the public URLs lead to this server now');
    else log.warn({ unwell: 'public-url', reason: problem }, WARNING);
  };
  setTimeout(check, FIRST_CHECK_AFTER_MS).unref();
  return check;
}

async function findProblem(probes: readonly Probe[], ca: string | undefined): Promise<string | undefined> {
  for (const { url, service, isFromService } of probes) {
    const problem = await httpGet(url, ca).then(
      (response) =>
        isFromService(response)
          ? undefined
          : `status ${response.statusCode} is not from the ${service}; ${proxyAdvice(response)}`,
      ({ code = '', message }: NodeJS.ErrnoException) =>
        /CERT|SIGNATURE/.test(code)
          ? `its certificate is not trusted (${code}); for a private CA, ${privateCaAdvice()}`
          : `${code || message}; check the DNS name, and that the proxy runs`,
    );
    if (problem !== undefined) return `${url}: ${problem}`;
  }
  return undefined;
}

function proxyAdvice({ statusCode = 0 }: IncomingMessage): string {
  const forwarding = 'forward every path to the main port (--port)';
  return LOGIN_STATUSES.includes(statusCode)
    ? `if the proxy requires a login, exempt this server, because Firefox syncs without cookies; otherwise ${forwarding}`
    : forwarding;
}

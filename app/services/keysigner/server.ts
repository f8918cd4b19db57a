/**
 * The keysigner's HTTP server. It handles single and batched signing requests from webheads and publishes the public
 * keys.
 */

import type { FastifyError, FastifyInstance, FastifyReply } from 'fastify';
import { logConnectionFailures } from '../../platform/http/connection-log.ts';
import { createHttpServer, type HttpServerOptions, registerProbes } from '../../platform/http/http-server.ts';
import { batchedRequestIds, withRequestId } from '../../platform/http/request-id.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { requireSignedCalls } from '../../platform/service-call/verifier.ts';
import type { PairSecrets } from '../../platform/settings/secrets.ts';
import { readReleaseVersion } from '../../platform/version.ts';
import { batchRequest, MAX_SIGNATURE_BATCH, SIGNATURE_BATCH_PATH, TIMING_QUERY } from './signature-batch.ts';
import {
  badRequest,
  createSigners,
  formatIssues,
  RETRY_AFTER_SECONDS,
  type SignatureResponse,
  type SignerOptions,
} from './signer.ts';
import { type SigningKeys, SigningUnavailable } from './signing-keys.ts';

const BODY_BYTES_MAX = 16_384;

export interface KeysignerServerOptions extends SignerOptions {
  /** This service's URL as its callers configure it. */
  readonly url: string;
  readonly webheadSecrets: PairSecrets;
  readonly tls?: HttpServerOptions['tls'];
  readonly drainMs: number;
}

export function createKeysignerServer(options: KeysignerServerOptions): FastifyInstance {
  const { log, keys, tokenKeys, url, webheadSecrets, now, tls, drainMs } = options;
  const app = createHttpServer({ log, bodyBytesMax: BODY_BYTES_MAX, drainMs, tls });
  requireSignedCalls(app, { url, callers: { webhead: webheadSecrets }, now });
  registerProbes(app, {
    version: readReleaseVersion(),
    heartbeat: async () => void keys.published(),
    isReady: () => hasLoaded(keys),
  });
  app.setNotFoundHandler((_request, reply) => reply.code(404).send(NO_SUCH_ROUTE.body));
  app.setErrorHandler((error: FastifyError, _request, reply) => send(reply, errorResponse(error, log)));
  logConnectionFailures(app, log);

  app.get('/v1/keys', async () => ({ keys: keys.published(), tokenKeys: tokenKeys.published() }));

  const signers = createSigners(options);
  for (const [path, handle] of signers)
    app.post(path, async (request, reply) => {
      const response = await handle(request.callerName, request.body);
      if (!request.url.endsWith(TIMING_QUERY)) return send(reply, response);
      return send(reply, { ...response, body: { ...response.body, insideMs: reply.elapsedTime } });
    });

  app.post(SIGNATURE_BATCH_PATH, { bodyLimit: MAX_SIGNATURE_BATCH * BODY_BYTES_MAX }, async (request, reply) => {
    const batch = batchRequest.safeParse(request.body);
    if (!batch.success) return send(reply, badRequest('wrong request', formatIssues(batch.error)));
    const requestIds = batchedRequestIds(request);
    const pendingResponses = batch.data.requests.map(({ path, body }, index) =>
      withRequestId(requestIds[index], async () => {
        try {
          return (await signers.get(path)?.(request.callerName, body)) ?? NO_SUCH_ROUTE;
        } catch (error) {
          return errorResponse(error as FastifyError, log);
        }
      }),
    );
    const answers = await Promise.all(pendingResponses);
    // Propagate any 5xx to the batch's status, because alarms and deployments watch the load balancer's status code
    // metrics.
    const failed = answers.find(({ statusCode }) => statusCode >= 500);
    return reply.code(failed?.statusCode ?? 200).send({ answers });
  });
  return app;
}

function hasLoaded(keys: SigningKeys): boolean {
  try {
    return keys.published().length > 0;
  } catch (error) {
    if (error instanceof SigningUnavailable) return false;
    throw error;
  }
}

const NO_SUCH_ROUTE: SignatureResponse = { statusCode: 404, body: { error: 'no such route' } };

function send(reply: FastifyReply, { statusCode, body, retryAfter }: SignatureResponse): FastifyReply {
  if (retryAfter !== undefined) reply.header('retry-after', retryAfter);
  return reply.code(statusCode).send(body);
}

/** Logs an error and converts it to a response. */
function errorResponse(error: FastifyError, log: Log): SignatureResponse {
  const limited = limitedLog(log, error.message);
  if (error instanceof SigningUnavailable || error.name === 'CallTimedOut') {
    limited.warn({ err: error }, 'signing is unavailable');
    return { statusCode: 503, body: { error: 'signing unavailable' }, retryAfter: RETRY_AFTER_SECONDS };
  }
  if (error.statusCode !== undefined && error.statusCode < 500) {
    limited.warn({ reason: error.message, statusCode: error.statusCode }, 'refused a call');
    return { statusCode: error.statusCode, body: { error: error.message } };
  }
  limited.error({ err: error }, 'signing failed');
  return { statusCode: 500, body: { error: 'internal error' } };
}

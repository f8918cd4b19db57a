/** Starts the webhead, the public HTTP service for the accounts API and web pages. */

import { randomBytes } from 'node:crypto';
import { createRemoteWriter } from '../../dbwriter-protocol/remote-writer.ts';
import { replicaAccountReader } from '../../dbwriter-protocol/replica-readers.ts';
import { COMMANDS } from '../../dbwriter-protocol/table.ts';
import { allClients } from '../../domain/oauth/clients.ts';
import { createGuardedAgent } from '../../platform/http/guarded-agent.ts';
import { tlsFiles } from '../../platform/http/http-server.ts';
import type { PortSharing } from '../../platform/http/main-port.ts';
import type { RunningService, ServiceContext } from '../../platform/process/lifecycle.ts';
import { createServiceCaller } from '../../platform/service-call/caller.ts';
import { readPairSecrets } from '../../platform/settings/secrets.ts';
import { openAtStart } from '../../storage/lazy-store.ts';
import { openDbwriters } from '../../storage/mysql/replication/open.ts';
import { openReader } from '../../storage/open.ts';
import { storeOf } from '../../storage/settings.ts';
import { createKeysignerClient } from '../keysigner/client.ts';
import { createAccessTokens } from './access-tokens.ts';
import { createBoxHealth } from './box-health.ts';
import { readWebheadConfig, type WebheadConfig } from './config.ts';
import { createLimiter } from './limiter.ts';
import { readPages, registerPages } from './pages/pages.ts';
import { createPairingMailboxes } from './pairing-mailboxes.ts';
import { createPush } from './push.ts';
import { createWebheadServer } from './server.ts';
import { createSessionToucher } from './session-toucher.ts';
import type { Stretcher } from './stretcher/client.ts';

/** Connections per worker to each backend service. More concurrent requests would only queue there. */
const CONNECTIONS_MAX = 32;
/**
 * Keysigner connections for each kind of signature (certificates and access tokens). The number is low because one
 * request can carry eight signatures, and a keysigner accepts only 256 concurrent signatures in total.
 */
const KEYSIGNER_CONNECTIONS_MAX = 8;
const PUSH_CONNECTIONS_MAX = 4;
const PUSH_TIMEOUT_MS = 5000;
const MAX_PUSH_RESPONSE_BYTES = 16_384;

/** What the webhead gets from the program that starts it. */
interface WebheadDeps {
  readonly openStretcher: (config: WebheadConfig) => Stretcher;
  /** Set only on a box (the single-host deployment). */
  readonly sharing: PortSharing | undefined;
}

export async function startWebhead(
  { log, environment }: ServiceContext,
  { openStretcher, sharing }: WebheadDeps,
): Promise<RunningService> {
  const config = readWebheadConfig(environment);
  const now = Date.now;
  const development = config.WEBHEAD_ENVIRONMENT === 'development';
  const callers = await openCallers(config, log);
  const { caller, replica } = callers.dbwriters;
  const writer = createRemoteWriter(COMMANDS, { caller });
  const localReader = openReader({ settings: storeOf('WEBHEAD', config), now, log });
  const { WEBHEAD_MYSQL_CONFIRMATIONS_MAX: inFlightMax, WEBHEAD_MYSQL_CONFIRMATIONS_PER_ADDRESS_MAX: perAddressMax } =
    config;
  const reader = replica
    ? replicaAccountReader(localReader, { replica, caller, inFlightMax, perAddressMax, now })
    : localReader;
  const agent = createGuardedAgent({
    connectionsMax: PUSH_CONNECTIONS_MAX,
    timeoutMs: PUSH_TIMEOUT_MS,
    responseBytesMax: MAX_PUSH_RESPONSE_BYTES,
    allowPrivate: development,
  });
  // The box sets this variable. It is not a user setting.
  const { BOX_HEALTH_URL: healthUrl } = environment;
  const stretcher = openStretcher(config);
  const pages = await readPages(config.WEBHEAD_PAGES_FOLDER);
  const keysigner = createKeysignerClient({
    caller: callers.keysigner,
    certificateCaller: callers.certificates,
    signaturesMax: config.WEBHEAD_CALLS_MAX,
    now,
    log,
  });
  const { WEBHEAD_PUBLIC_URL: publicUrl, WEBHEAD_SESSION_IDLE_MS: sessionIdleMs } = config;
  const app = createWebheadServer({
    service: {
      reader,
      writer,
      keysigner,
      clients: allClients(config.WEBHEAD_OAUTH_CLIENTS ?? []),
      accessTokens: createAccessTokens({ keysigner, reader, issuer: publicUrl, sessionIdleMs, now }),
      tokensUrl: config.WEBHEAD_TOKENS_URL,
      stretcher,
      limiter: createLimiter({
        writer,
        enabled: config.WEBHEAD_LIMITS,
        exempt: config.WEBHEAD_RATE_LIMIT_EXEMPT,
        now,
        log,
      }),
      push: createPush({ agent, log }),
      toucher: createSessionToucher({ writer, afterMs: config.WEBHEAD_SESSION_TOUCH_AFTER_MS, now, log }),
      pairingMailboxes: config.WEBHEAD_PAIRING ? createPairingMailboxes({ now }) : undefined,
      publicUrl,
      contentUrl: config.WEBHEAD_CONTENT_URL,
      redirectDomain: config.WEBHEAD_REDIRECT_DOMAIN,
      development,
      verifierVersion: config.WEBHEAD_VERIFIER_VERSION,
      sessionIdleMs,
      now,
      random: randomBytes,
      log,
    },
    corsOrigin: config.WEBHEAD_CORS_ORIGIN,
    clientAddressDepth: config.WEBHEAD_CLIENT_ADDRESS_DEPTH,
    hawkSkewSeconds: config.WEBHEAD_HAWK_SKEW_SECONDS,
    drainMs: config.WEBHEAD_DRAIN_MS,
    tls: tlsFiles(config.WEBHEAD_TLS_CERTIFICATE_FILE, config.WEBHEAD_TLS_PRIVATE_KEY_FILE),
    boxHealth: healthUrl === undefined ? undefined : createBoxHealth({ url: healthUrl, stretcher, now }),
    sharing,
    registerPages: (server) =>
      registerPages(server, {
        pages,
        hasMail: config.WEBHEAD_MAIL,
        hasSignUp: config.WEBHEAD_SIGN_UP_FORM,
        canChangeEmail: config.WEBHEAD_STORE !== 'cassandra',
        hasPairing: config.WEBHEAD_PAIRING,
        passwordHistoryDays: config.WEBHEAD_PASSWORD_HISTORY_DAYS,
        publicUrl,
        redirectDomain: config.WEBHEAD_REDIRECT_DOMAIN,
      }),
  });
  if (config.WEBHEAD_STORE !== 'sqlite') await openAtStart(reader);
  await app.listen({ host: config.WEBHEAD_LISTEN_HOST, port: config.WEBHEAD_PORT });
  return {
    stop: async () => {
      await app.drainAndClose();
      await Promise.all([
        caller.close(),
        callers.keysigner.close(),
        callers.certificates.close(),
        stretcher.close(),
        agent.destroy(),
        reader.close(),
      ]);
    },
  };
}

async function openCallers(config: WebheadConfig, log: ServiceContext['log']) {
  const shared = {
    connectionsMax: CONNECTIONS_MAX,
    callsMax: config.WEBHEAD_CALLS_MAX,
    timeoutMs: config.WEBHEAD_CALL_MS_MAX,
    authorityFile: config.WEBHEAD_AUTHORITY_FILE,
    log,
  };
  const keysigner = {
    ...shared,
    connectionsMax: KEYSIGNER_CONNECTIONS_MAX,
    // Signing is stateless, so a retry at worst creates an unused signature.
    // A retried request is logged twice, and counts twice against the keysigner's limits.
    idempotent: true,
    url: config.WEBHEAD_KEYSIGNER_URL,
    secrets: await readPairSecrets(config.WEBHEAD_KEYSIGNER_SECRET),
  };
  return {
    dbwriters: await openDbwriters(
      { ...shared, url: config.WEBHEAD_DBWRITER_URL, secrets: await readPairSecrets(config.WEBHEAD_DBWRITER_SECRET) },
      {
        settings: storeOf('WEBHEAD', config),
        isReplicated: config.WEBHEAD_MYSQL_REPLICATED,
        remoteUrl: config.WEBHEAD_REMOTE_DBWRITER_URL,
        remoteHost: config.WEBHEAD_REMOTE_DBWRITER_HOST,
        replicaUrls: config.WEBHEAD_MYSQL_REPLICA_URLS,
        waitMs: config.WEBHEAD_MYSQL_REPLICA_WAIT_MS,
      },
    ),
    keysigner: createServiceCaller(keysigner),
    certificates: createServiceCaller(keysigner),
  };
}

/**
 * An in-process accounts service with a real webhead, keysigner and store. It uses cheap password hashing and one fake
 * clock.
 */

import { randomBytes } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import type { SealingKeyring } from '../../app/domain/accounts/sealing.ts';
import { stretchPassword } from '../../app/domain/accounts/verifier.ts';
import { allClients } from '../../app/domain/oauth/clients.ts';
import { createRateLimit } from '../../app/platform/concurrency/rate-limit.ts';
import { listeningPort } from '../../app/platform/http/http-server.ts';
import { createServiceCaller } from '../../app/platform/service-call/caller.ts';
import type { SyncData } from '../../app/services/dbwriter/assignments/sync-data.ts';
import { createKeysignerClient } from '../../app/services/keysigner/client.ts';
import { createKeySet } from '../../app/services/keysigner/key-set.ts';
import { createKeysignerServer } from '../../app/services/keysigner/server.ts';
import { signingKeysInMemory } from '../../app/services/keysigner/signing-keys.ts';
import { createAccessTokens } from '../../app/services/webhead/access-tokens.ts';
import { createLimiter } from '../../app/services/webhead/limiter.ts';
import { registerPages } from '../../app/services/webhead/pages/pages.ts';
import { createPairingMailboxes } from '../../app/services/webhead/pairing-mailboxes.ts';
import { createWebheadServer } from '../../app/services/webhead/server.ts';
import type { WebheadService } from '../../app/services/webhead/service.ts';
import { createSessionToucher } from '../../app/services/webhead/session-toucher.ts';
import type { DeviceRecord } from '../../app/storage/records.ts';
import {
  openStoreFixture,
  PUBLIC_URL,
  SESSION_IDLE_MS,
  SILENT,
  type StoreBacking,
  type StoreFixture,
} from './store-fixture.ts';

const PAIR = { current: { id: 'webhead-1', key: 'cd'.repeat(32) } };

export interface AccountsService {
  readonly app: FastifyInstance;
  readonly fixture: StoreFixture;
  readonly service: WebheadService;
  /** The push messages sent to devices. */
  readonly pushed: { readonly devices: readonly DeviceRecord[]; readonly payload?: string }[];
  close(): Promise<void>;
}

/** Empty page assets. The browser code has separate tests. */
const PAGES = {
  script: { name: 'script.js', content: '' },
  pairingScript: { name: 'pairing.js', content: '' },
  historyScript: { name: 'history-script.js', content: '' },
  style: { name: 'style.css', content: '' },
  historyStyle: { name: 'history-style.css', content: '' },
  passwords: { name: 'passwords.txt', content: '' },
};

interface AccountsServiceOptions {
  readonly development?: boolean;
  readonly limits?: boolean;
  /** The log of the remote dbwriter. */
  readonly log?: typeof SILENT;
  readonly exempt?: readonly string[];
  /** Sends writes through a real dbwriter on loopback, which validates them. */
  readonly remote?: boolean;
  readonly keyring?: SealingKeyring;
  /** Closed with the service. Defaults to a new embedded store. */
  readonly backing?: StoreBacking;
  readonly hawkSkewSeconds?: number;
  readonly clientAddressDepth?: number;
  readonly publicUrl?: string;
  /** @default true */
  readonly hasPairing?: boolean;
  /** The accounts' Firefox Sync data. @default held by an external service */
  readonly syncData?: SyncData;
}

export async function startAccountsService(options: AccountsServiceOptions = {}): Promise<AccountsService> {
  const { development = true, limits = false, remote = false, hawkSkewSeconds, clientAddressDepth = 0 } = options;
  const { publicUrl = PUBLIC_URL, exempt = [], hasPairing = true } = options;
  // The commands stay in development mode, so that cheap hashing also works with a webhead in production mode.
  const fixture = await openStoreFixture({
    limits,
    exempt,
    log: options.log ?? SILENT,
    remote,
    syncData: options.syncData,
    ...(options.keyring === undefined ? {} : { keyring: options.keyring }),
    ...(options.backing === undefined ? {} : { backing: options.backing }),
  });
  const now = () => fixture.clock.now;
  const signer = await startKeysigner(new URL(PUBLIC_URL).host, now);
  const pushed: { devices: readonly DeviceRecord[]; payload?: string }[] = [];
  const service: WebheadService = {
    reader: fixture.reader,
    writer: fixture.writer,
    keysigner: signer.client,
    stretcher: { stretch: hashCheaply, isUp: async () => true, close: async () => undefined },
    limiter: createLimiter({ writer: fixture.writer, enabled: limits, exempt, now, log: SILENT }),
    push: {
      ping: (devices) => void pushed.push({ devices }),
      send: (devices, { payload }) => void pushed.push({ devices, payload }),
    },
    toucher: createSessionToucher({ writer: fixture.writer, afterMs: 3_600_000, now, log: SILENT }),
    pairingMailboxes: hasPairing ? createPairingMailboxes({ now }) : undefined,
    publicUrl,
    clients: allClients([]),
    accessTokens: createAccessTokens({
      keysigner: signer.client,
      reader: fixture.reader,
      issuer: PUBLIC_URL,
      sessionIdleMs: SESSION_IDLE_MS,
      now,
    }),
    tokensUrl: 'https://tokens.example',
    contentUrl: `${PUBLIC_URL}/pages`,
    redirectDomain: 'firefox.com',
    development,
    verifierVersion: 0,
    sessionIdleMs: SESSION_IDLE_MS,
    now,
    random: randomBytes,
    log: SILENT,
  };
  const app = createWebheadServer({
    service,
    corsOrigin: '*',
    clientAddressDepth,
    hawkSkewSeconds,
    drainMs: 0,
    registerPages: (server) =>
      registerPages(server, { pages: PAGES, publicUrl, redirectDomain: service.redirectDomain, hasPairing }),
  });
  await app.ready();
  return {
    app,
    fixture,
    service,
    pushed,
    close: async () => {
      await app.close();
      await signer.close();
      await fixture.close();
    },
  };
}

const hashCheaply: WebheadService['stretcher']['stretch'] = async ({ authPW, authSalt, verifierVersion }) => {
  const keys = await stretchPassword({
    authPW: Buffer.from(authPW, 'hex'),
    authSalt: Buffer.from(authSalt, 'hex'),
    verifierVersion: 0,
  });
  return {
    authSalt,
    verifierVersion,
    verifyHash: keys.verifyHash.toString('hex'),
    wrapwrapKey: keys.wrapwrapKey.toString('hex'),
  };
};

async function startKeysigner(domain: string, now: () => number) {
  const keys = signingKeysInMemory(await keySet);
  const make = (url: string) =>
    createKeysignerServer({
      log: SILENT,
      keys,
      tokenKeys: keys,
      issuer: PUBLIC_URL,
      domain,
      maxDurationMs: 86_400_000,
      url,
      webheadSecrets: PAIR,
      // These refill in real time, so that they never block a test whose clock is frozen.
      perUid: createRateLimit({ burst: 1000, perMinute: 1000, keysMax: 1000, now: Date.now }),
      perCaller: createRateLimit({ burst: 1000, perMinute: 1000, keysMax: 10, now: Date.now }),
      signaturesMax: 100,
      now,
      drainMs: 0,
    });
  // The Hawk signature covers the port, so find a free port before creating the server.
  const probe = make('http://127.0.0.1:1');
  await probe.listen({ host: '127.0.0.1', port: 0 });
  const port = listeningPort(probe);
  await probe.close();
  const url = `http://127.0.0.1:${port}`;
  const app = make(url);
  await app.listen({ host: '127.0.0.1', port });
  const caller = createServiceCaller({ url, secrets: PAIR, connectionsMax: 4, callsMax: 100, timeoutMs: 30_000, now });
  return {
    client: createKeysignerClient({ caller, certificateCaller: caller, signaturesMax: 256, now, log: SILENT }),
    close: async () => {
      await caller.close();
      await app.close();
    },
  };
}

/** Shared, because key generation is slow. */
const keySet = createKeySet(Date.now());

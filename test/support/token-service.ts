/**
 * An in-process token server with an embedded store and the real dbwriter commands. The test controls the issuer, clock
 * and storage nodes.
 */

import type { FastifyInstance } from 'fastify';
import { Agent } from 'undici';
import type { SigningSecret } from '../../app/domain/assignments/signing-secret.ts';
import { type AssertionInput, createAssertionKey, makeAssertion } from '../../app/domain/browserid/assertion-maker.ts';
import { createMetrics, type Metrics } from '../../app/platform/metrics/metrics.ts';
import { createAssignmentCommands } from '../../app/services/dbwriter/assignments/assign-user.ts';
import { createAdmission } from '../../app/services/tokenserver/admitting.ts';
import { createAssigner } from '../../app/services/tokenserver/assigning.ts';
import { createMinter } from '../../app/services/tokenserver/minting.ts';
import { createBrowserIdAuthenticator } from '../../app/services/tokenserver/proofs/browserid.ts';
import { createIssuers, type Issuers } from '../../app/services/tokenserver/proofs/issuers.ts';
import { createTokenServer, type TokenServerOptions } from '../../app/services/tokenserver/server.ts';
import { type AssertionVerifier, createAssertionVerifier } from '../../app/services/tokenserver/signature-verifier.ts';
import type { Store } from '../../app/storage/open.ts';
import { openEmbedded, temporaryFile } from '../app/storage/sql/temporary.ts';
import { SILENT } from './store-fixture.ts';

/** Higher than any test's concurrency. */
const WAITING_MAX = 10_000;
const ORIGIN = 'https://token.example.org';
export const ISSUER = 'accounts.example';
export const NODE = 'https://node1.example.org';
export const NODE_SECRET = '0123456789abcdef'.repeat(4);

/** The admission of a token server without an allow list. */
export const ADMIT_ALL = createAdmission(undefined, SILENT);

export interface TokenService {
  readonly app: FastifyInstance;
  readonly store: Store;
  readonly figures: Metrics;
  readonly clock: { now: number };
  /** Returns a valid assertion with the given overrides. */
  assertion(changes?: Partial<AssertionInput>): string;
  /** Requests a Sync token. */
  ask(headers: Readonly<Record<string, string>>, path?: string): Promise<TokenReply>;
  close(): Promise<void>;
}

interface TokenReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: Record<string, never>;
}

export interface TokenServiceOptions extends Partial<TokenServerOptions> {
  readonly issuers?: Issuers;
  readonly verifier?: AssertionVerifier;
  readonly newUsers?: boolean;
  /** @default - starts at the real time */
  readonly clock?: { now: number };
  /** The storage node that users are assigned to. @default NODE */
  readonly node?: string;
  readonly oauth?: TokenServerOptions['authenticators']['oauth'];
}

export async function startTokenService(options: TokenServiceOptions = {}): Promise<TokenService> {
  const { issuers, verifier, newUsers = true, node = NODE, oauth, clock = { now: Date.now() }, ...changes } = options;
  const { file, remove } = await temporaryFile();
  const store = openEmbedded(file);
  await store.addNode('sync-1.5', { node, capacity: 1000 });
  const now = () => clock.now;
  const figures = createMetrics();
  const { count } = figures;
  const issuerKey = createAssertionKey();
  const userKey = createAssertionKey();
  const secret: SigningSecret = { metricsKey: 'secret0', nodeSecrets: { kind: 'shared', secrets: [NODE_SECRET] } };
  const agent = new Agent();
  const known = new Map([[ISSUER, [JSON.stringify(issuerKey.publicKey)]]]);
  const issuerOptions = {
    trusted: new Map(),
    known,
    any: false,
    agent,
    guardedAgent: agent,
    now: () => performance.now(),
  };
  const app = createTokenServer({
    log: SILENT,
    authenticators: {
      oauth,
      browserid: createBrowserIdAuthenticator({
        audience: ORIGIN,
        count,
        now,
        issuers: issuers ?? createIssuers(issuerOptions),
        verifier: verifier ?? createAssertionVerifier({ waitingMax: WAITING_MAX }),
      }),
    },
    assign: createAssigner({
      reader: store,
      writer: createAssignmentCommands(store),
      admit: ADMIT_ALL,
      newUsers,
      count,
    }),
    minter: createMinter({ secret, readSecret: async () => secret, now, log: SILENT }),
    count,
    discovery: { services: 'as discovery.ts tells them' },
    tokenSeconds: 300,
    conditionsUrl: undefined,
    heartbeat: () => store.ping(),
    development: true,
    cors: false,
    backoffPercent: 0,
    backoffSeconds: 0,
    now,
    drainMs: 0,
    ...changes,
  });
  return {
    app,
    store,
    figures,
    clock,
    assertion: (input = {}) =>
      makeAssertion({
        issuerKey,
        userKey,
        issuer: ISSUER,
        email: `user@${ISSUER}`,
        audience: ORIGIN,
        expiresAt: clock.now + 60_000,
        ...input,
      }),
    ask: async (headers, path = '/1.0/sync/1.5') => {
      const { statusCode, headers: own, body } = await app.inject({ method: 'GET', url: path, headers });
      return { status: statusCode, headers: own, body: JSON.parse(body) };
    },
    close: async () => {
      await app.close();
      await store.close();
      await agent.destroy();
      await remove();
    },
  };
}

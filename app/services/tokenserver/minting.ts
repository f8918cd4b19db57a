/**
 * Signs Sync tokens with each storage node's newest secret. The secrets are reloaded periodically, so rotation needs no
 * restart.
 */

import { randomUUID } from 'node:crypto';
import { signingSecretOf } from '../../domain/assignments/node-secrets.ts';
import { createTokenSigner, type ServiceToken } from '../../domain/assignments/service-token.ts';
import type { SigningSecret } from '../../domain/assignments/signing-secret.ts';
import { credentialValidAt, type TokenUser, tokenPayload } from '../../domain/assignments/token-payload.ts';
import { createLogThrottle, type Log } from '../../platform/log/log.ts';
import type { ValidityPeriod } from '../../platform/time/validity-period.ts';
import { TokenRefused } from './token-errors.ts';

/** How often the secrets are reloaded in the background. */
const RELOAD_INTERVAL_MS = 30_000;
/** The minimum interval between reloads that are triggered by a node without a secret. */
const MIN_RELOAD_INTERVAL_MS = 1000;
/**
 * If the cache is older than this, for example after an idle period, requests wait for a reload. Storage nodes may no
 * longer accept such old secrets.
 */
export const STALE_MS = 60_000;
/**
 * The length of a token's salt: three bytes in hex, as in Mozilla's tokenlib. The salt is cut from `randomUUID()`,
 * which is fast because Node caches its entropy.
 */
const SALT_CHARACTERS = 6;

interface MintedToken extends ServiceToken {
  readonly hashedUserId: string;
  /** How long the token is valid, in seconds. */
  readonly duration: number;
}

interface MintOptions {
  /** How long the token is valid. */
  readonly seconds: number;
  /** The generation that the issuer vouches for, or 0. The user's stored one may derive from a client's X-KeyID. */
  readonly credentialGeneration: bigint;
  /** The session or refresh token that the credential comes from. */
  readonly sessionId?: string | undefined;
  /** Lets the token open the password history, and ends it with this period at the latest. */
  readonly passwordHistory?: ValidityPeriod | undefined;
}

export interface Minter {
  /** @throws TokenRefused when the node has no secret. */
  mint(user: TokenUser, options: MintOptions): Promise<MintedToken>;
}

type Signer = ReturnType<typeof createTokenSigner>;

interface MinterOptions {
  readonly secret: SigningSecret;
  /** Reads the current secret. */
  readonly readSecret: () => Promise<SigningSecret>;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
}

export function createMinter({ secret: initialSecret, readSecret, now, log }: MinterOptions): Minter {
  let cached = { secret: initialSecret, readAt: now(), signers: new Map<string, Signer>() };
  let reloading: Promise<void> | undefined;
  const mayReloadForNode = createLogThrottle({ intervalMs: MIN_RELOAD_INTERVAL_MS, now });

  const reload = async () => {
    try {
      cached = { secret: await readSecret(), readAt: now(), signers: new Map() };
    } catch (error) {
      cached = { ...cached, readAt: now() };
      log.error({ err: error }, 'failed to reload the signing secret: signing with the cached one');
    } finally {
      reloading = undefined;
    }
  };
  const getSigner = (node: string): Signer | undefined => {
    const signer = cached.signers.get(node);
    if (signer !== undefined) return signer;
    const secret = signingSecretOf(cached.secret.nodeSecrets, node, now() / 1000);
    if (secret === undefined) return undefined;
    const created = createTokenSigner(secret);
    cached.signers.set(node, created);
    return created;
  };
  /** Looks for a node that was added since the last reload began. That reload may still be in progress. */
  const reloadForNode = async (node: string): Promise<Signer | undefined> => {
    await reloading;
    if (getSigner(node) === undefined && mayReloadForNode()) reloading ??= reload();
    await reloading;
    return getSigner(node);
  };

  return {
    mint: async (user, { seconds, credentialGeneration, sessionId, passwordHistory }) => {
      const ageMs = now() - cached.readAt;
      // A negative age means that the clock was set back, which must not extend the cache lifetime.
      if (ageMs > RELOAD_INTERVAL_MS || ageMs < 0) reloading ??= reload();
      if (ageMs > STALE_MS || ageMs < 0) await reloading;
      const sign = getSigner(user.node) ?? (await reloadForNode(user.node));
      if (sign === undefined) {
        const cause = new Error(`${user.node} has no secret: run picl-idp secrets rotate to create one`);
        throw new TokenRefused('UNAVAILABLE', { cause });
      }
      const { metricsKey } = cached.secret;
      const issuedAt = Math.floor(now() / 1000);
      const sessionExpiresAt = passwordHistory?.expiresAt ?? Number.POSITIVE_INFINITY;
      const expiresAt = Math.min(issuedAt + seconds, Math.floor(sessionExpiresAt / 1000));
      const salt = randomUUID().slice(0, SALT_CHARACTERS);
      const validAt = credentialValidAt({ generation: credentialGeneration }, now());
      const passwordHistoryAt = passwordHistory?.startsAt;
      const payload = tokenPayload(user, {
        metricsKey,
        expiresAt,
        salt,
        validAt,
        passwordHistoryAt,
        sessionId,
      });
      return { ...sign(payload), hashedUserId: payload.hashed_fxa_uid, duration: expiresAt - issuedAt };
    },
  };
}

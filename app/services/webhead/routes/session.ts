/** Routes for session status, sign-out, key fetch and certificate signing. */

import * as z from 'zod';
import { CERTIFICATE_LIFETIME_MS_MAX } from '../../../domain/accounts/lifetimes.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { clientPublicKey, missingKeyField } from '../../../domain/browserid/public-key.ts';
import { isPending } from '../../../storage/live-tokens.ts';
import { defineRoute, emptyResponse, invalidParameter, missingParameter, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { withSignOutNotices } from '../sign-out-notices.ts';
import { duration, hex, service as serviceName } from '../values.ts';

export function sessionRoutes(service: WebheadService): readonly Route[] {
  return [sessionStatus(), destroySession(service), fetchKeys(service), signCertificate(service)];
}

function sessionStatus(): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/session/status',
    summary: 'Checks whether the session is valid.',
    authentication: 'sessionOrPending',
    response: z.object({ uid: z.string(), state: z.string().describe('verified or unverified') }),
    errors: [],
    handle: async ({ auth: { account, token } }) => ({
      uid: account.uid,
      state: account.verified && !isPending(token) ? 'verified' : 'unverified',
    }),
  });
}

function destroySession(service: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/session/destroy',
    summary:
      'Revokes only this session. With the token id of another session of the account, signs out that client instead.',
    authentication: 'sessionOrPending',
    // `customSessionToken` is the token id of the session to revoke. The default is the caller's session.
    body: z.object({ customSessionToken: hex(64).optional() }),
    response: emptyResponse,
    errors: [],
    handle: async ({ auth, proof, body: { customSessionToken: otherTokenId }, context }) => {
      // `auth` holds the authenticated session and account. `proof` is the client's signed request, which the dbwriter
      // verifies again.
      const { token, account } = auth;
      const destroy = () => service.writer.destroySession({ proof, otherTokenId, request: context });
      const { outcome } = await (isPending(token)
        ? destroy()
        : withSignOutNotices(service, { token, account }, destroy));
      if (outcome === 'invalid-token') throw serviceError('INVALID_TOKEN');
      return {};
    },
  });
}

function fetchKeys({ writer }: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/account/keys',
    summary:
      'Returns the encrypted keys and consumes the key fetch token. The token is not consumed while the account is unverified or its session waits for the second factor.',
    authentication: 'keyFetchToken',
    response: z.object({ bundle: z.string() }),
    errors: ['UNVERIFIED_ACCOUNT'],
    handle: async ({ auth: { account }, proof, context }) => {
      if (!account.verified) throw serviceError('UNVERIFIED_ACCOUNT');
      const fetched = await writer.fetchKeys({ proof, request: context });
      switch (fetched.outcome) {
        case 'keys':
          return { bundle: fetched.bundle };
        case 'unverified-account':
          throw serviceError('UNVERIFIED_ACCOUNT');
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

function signCertificate({ keysigner, toucher }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/certificate/sign',
    summary: "Signs a client's public key.",
    authentication: 'sessionToken',
    signedPayload: true,
    query: z.object({ service: serviceName.optional() }),
    body: z.object({ publicKey: clientPublicKey, duration: duration(CERTIFICATE_LIFETIME_MS_MAX) }),
    response: z.object({ cert: z.string() }),
    errors: ['UNVERIFIED_ACCOUNT', 'TOO_MANY_REQUESTS'],
    handle: async ({ auth, body: { publicKey, duration: durationMs }, proof, context, headers, setHeader }) => {
      const { token, account } = auth;
      if (!account.verified) throw serviceError('UNVERIFIED_ACCOUNT');
      const missing = missingKeyField(publicKey);
      if (missing !== undefined) throw missingParameter(missing);
      const { uid, email, generation, keysChangedAt } = account;
      const lastAuthAt = Math.floor(token.createdAt / 1000);
      const certificateRequest = {
        uid,
        email,
        generation,
        keysChangedAt,
        lastAuthAt,
        deviceId: token.deviceId,
        sessionStoredId: token.storedId,
        publicKey,
        durationMs,
      };
      // Load tests send `x-timing: hop` to measure network and load balancer latency between webhead and keysigner,
      // excluding signing time.
      const signed = await keysigner.signCertificate(certificateRequest, { isTimed: headers['x-timing'] === 'hop' });
      // Update the session's last access time only now, so that the write does not compete with the signature. This
      // counts as Sync activity, because certificates are used only with token servers.
      toucher.touch({ token, account, proof, context, isForSync: true });
      switch (signed.outcome) {
        case 'signed':
          if (signed.hopMs !== undefined) setHeader('server-timing', `hop;dur=${signed.hopMs.toFixed(3)}`);
          return { cert: signed.cert };
        case 'too-many-requests':
          throw serviceError('TOO_MANY_REQUESTS', { extras: { retryAfter: signed.retryAfterSeconds } });
        case 'duration-too-long':
          throw invalidParameter('duration');
      }
    },
  });
}

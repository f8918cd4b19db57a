/** Verifies the Hawk payload hash of every authenticated request that has both a hash and a body. */

import type { FastifyInstance } from 'fastify';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { parseHawkHeader } from '../../platform/hawk/header.ts';
import { verifyHawkPayload } from '../../platform/hawk/mac.ts';

/**
 * A missing hash is accepted, because old clients send none; routes that require one check it themselves. A hash without a body is also accepted:
 * fxa-js-client sends one with every request.
 */
export function verifyPayloadHashes(app: FastifyInstance): void {
  app.addHook('preHandler', ({ proof, rawBody: body, headers }, _reply, done) => {
    if (proof === undefined || body === undefined || body.length === 0) return done();
    const hash = parseHawkHeader(headers.authorization ?? '')?.hash;
    const isIntact = !hash || verifyHawkPayload(hash, { contentType: headers['content-type'] ?? '', body });
    done(isIntact ? undefined : serviceError('INVALID_PAYLOAD_HASH'));
  });
}

/**
 * Checks the signature of a dbwriter's call before reading its body, so that unauthenticated callers cannot consume
 * memory.
 */

import type { FastifyRequest } from 'fastify';
import { parseHawkHeader } from '../../platform/hawk/header.ts';
import { portOf, verifyHawkMac } from '../../platform/hawk/mac.ts';
import type { ServiceCalls } from './service-calls.ts';

/** The route checks the timestamp and payload hash afterwards. @returns the error message, if any */
export function signatureErrorOf(request: FastifyRequest, { url, secrets }: ServiceCalls): string | undefined {
  const header = parseHawkHeader(request.headers.authorization ?? '');
  if (header === undefined) return 'no Hawk signature';
  const secret = [secrets.current, secrets.previous].find((one) => one?.id === header.id);
  if (secret === undefined) return 'unknown caller';
  const own = new URL(url);
  const signed = { method: request.method, resource: request.url, host: own.hostname, port: portOf(own) };
  return verifyHawkMac(Buffer.from(secret.key, 'hex'), header, signed) ? undefined : 'wrong signature';
}

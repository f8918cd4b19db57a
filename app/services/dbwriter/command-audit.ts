/**
 * Builds the audit fields in the log line of a dbwriter command: the account's uid and a hash of the client's IP
 * address.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { createHmac, createSecretKey } from 'node:crypto';

const UID = /^[0-9a-f]{32}$/;
const CLIENT_HASH_CHARACTERS = 16;

export interface AuditFields {
  uid?: string;
  client?: string;
  /** Exempts the line from the log limits. It is not logged itself. */
  isSecurityChange?: boolean;
}

/** Optional fields that many command inputs share. */
interface AuditedInput {
  readonly uid?: unknown;
  readonly clientAddress?: string;
  readonly request?: { readonly clientAddress: string };
}

const auditContext = new AsyncLocalStorage<AuditFields>();

/** Records the account of the running command, for commands whose input has only a token or an email address. */
export function auditAccount(uid: string): void {
  const fields = auditContext.getStore();
  if (fields !== undefined) fields.uid = uid;
}

/** Ensures that the running command is logged. Its outcome alone may not tell a change from a repeated request. */
export function auditSecurityChange(): void {
  const fields = auditContext.getStore();
  if (fields !== undefined) fields.isSecurityChange = true;
}

/**
 * Extracts the audit fields from a command's input.
 * @param hashKey the HMAC key for the client's IP address. The hash lets operators correlate requests without revealing
 * the address.
 */
export function extractAuditFields(input: AuditedInput, hashKey: Uint8Array | undefined): AuditFields {
  const { uid, request, clientAddress = request?.clientAddress } = input;
  const fields: AuditFields = typeof uid === 'string' && UID.test(uid) ? { uid } : {};
  if (hashKey === undefined || clientAddress === undefined) return fields;
  const hash = createHmac('sha256', createSecretKey(hashKey)).update(`log ${clientAddress}`).digest('hex');
  return { ...fields, client: hash.slice(0, CLIENT_HASH_CHARACTERS) };
}

/** Runs a command in an async context where {@link auditAccount} writes to `fields`. */
export function withAudit<Result>(fields: AuditFields, command: () => Result): Result {
  return auditContext.run(fields, command);
}

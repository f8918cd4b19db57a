/** Errors of the storage API, each with an HTTP status and a Sync protocol error code. */

import type { UidConflict } from './client.ts';

/** The numeric codes sent as error bodies. `other` covers errors without a specific code. */
export const REASONS = { other: 0, invalidRecord: 8, overQuota: 14, tooLarge: 17 } as const;

interface StorageErrorOptions {
  readonly statusCode: number;
  readonly reason?: keyof typeof REASONS;
  /** The resource's last-modified time, for responses in which the client needs it. */
  readonly lastModified?: number;
}

export class StorageRefused extends Error {
  override readonly name = 'StorageRefused';
  readonly statusCode: number;
  readonly reason: keyof typeof REASONS;
  readonly lastModified: number | undefined;
  /** @param message only logged. Clients receive just the numeric code. */
  constructor(message: string, { statusCode, reason = 'other', lastModified }: StorageErrorOptions) {
    super(message);
    this.statusCode = statusCode;
    this.reason = reason;
    this.lastModified = lastModified;
  }
}

/** Creates a 400 error for an invalid parameter, header or body. */
export function badRequest(message: string, reason: keyof typeof REASONS = 'other'): StorageRefused {
  return new StorageRefused(message, { statusCode: 400, reason });
}

/** Creates a retryable 503 error. 429 is never used, because desktop Firefox honors `Retry-After` only with 503. */
export function unavailable(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 503 });
}

/** Not logged as a failure, because every sync requests records that may not exist. */
export class NoSuchRecord extends StorageRefused {
  constructor() {
    super('no such record', { statusCode: 404 });
  }
}

/** The user's lease is not the one on which the operation was decided. Nothing was changed. */
export class LeaseChanged extends StorageRefused {
  constructor() {
    super("another device has changed the user's lease", { statusCode: 503 });
  }
}

/** Another device's first sync is running. The request handler catches this, and lets the request wait. */
export class LeaseHeld extends StorageRefused {
  constructor() {
    super("another device holds the user's lease", { statusCode: 503 });
  }
}

/** The token server has assigned a uid that has another owner, as it can after a restore of the accounts. */
export class OwnerConflict extends StorageRefused {
  readonly conflict: UidConflict;

  constructor(conflict: UidConflict) {
    super('the uid has another owner: a dbwriter will assign a new one', { statusCode: 401 });
    this.conflict = conflict;
  }
}

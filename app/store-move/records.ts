/** The store-neutral records of a move. Only live data has a record: whatever was revoked or deleted is left behind. */

import { DEVICE_COMMAND_LIFETIME_MS, MAIL_LIFETIME_MS, TOKEN_LIFETIME_MS } from '../domain/accounts/lifetimes.ts';
import type { UserClaims } from '../domain/assignments/decide-user.ts';
import type { NodeRecord, ServiceUser } from '../storage/assignment-ports.ts';
import { NODE } from '../storage/cassandra/assignments/columns.ts';
import * as columns from '../storage/cassandra/columns.ts';
import { EVENT_SECONDS, SESSION_SECONDS } from '../storage/cassandra/lifetimes.ts';
import type { QueuedMail } from '../storage/mail-ports.ts';
import type * as stored from '../storage/records.ts';
import { sessionIdleMs } from '../storage/settings.ts';

/** The data of a Sync user on one storage node. */
export interface Placement extends UserClaims {
  readonly uid: number;
  /** Empty if the node was removed or the data was purged. `leftAt` is then 0. */
  readonly node: string;
  /** When the data was queued for purging. Null while it is in use. */
  readonly leftAt: number | null;
}

interface SyncUser extends ServiceUser {
  readonly current: Placement;
  readonly placedAt: number;
  /** Oldest first. */
  readonly oldClientStates: readonly string[];
  /** Earlier placements that are not purged yet. */
  readonly left: readonly Placement[];
}

type Credential<Stored> = Omit<Stored, 'deadAt'> & { readonly normalizedEmail: string };

export interface Records {
  readonly nodes: Omit<NodeRecord, 'load'> & { readonly service: string };
  readonly accounts: stored.SealedAccountRecord;
  /** Includes refresh tokens. */
  readonly sessions: Credential<stored.SessionRecord>;
  readonly devices: stored.DeviceRecord & Pick<stored.SessionRecord, 'lastAccessAt'>;
  readonly tokens: Credential<stored.OneTimeTokenRecord>;
  readonly messages: stored.DeviceCommandRecord;
  readonly mails: QueuedMail & { readonly failedAt: number | null };
  readonly limits: stored.LimitRecord & { readonly limitKey: string };
  readonly users: SyncUser;
  /** Events that attached services have not received yet. */
  readonly events: stored.StoredAccountEvent;
}

export type Kind = keyof Records;

/** The fields of each kind, in the order in which the kinds are copied. */
export const FIELDS: Readonly<Record<Kind, readonly string[]>> = {
  nodes: ['service', ...Object.keys(NODE)],
  accounts: Object.keys({ ...columns.ACCOUNT, ...columns.SEALED, ...columns.SECURITY, ...columns.SPELLING }),
  // The export leaves behind the sessions that `passwordOnlyAt` invalidates, so the target does not need it.
  sessions: [...Object.keys(columns.SESSION).filter((field) => field !== 'passwordOnlyAt'), 'deviceId'],
  devices: Object.keys({ ...columns.DEVICE_KEY, ...columns.DEVICE }),
  tokens: Object.keys(columns.TOKEN),
  messages: [...Object.keys(columns.DEVICE_COMMAND), 'givenAt'],
  mails: [...Object.keys(columns.MAIL), 'failedAt'],
  limits: ['limitKey', ...Object.keys(columns.LIMIT)],
  users: ['service', 'email', 'current', 'placedAt', 'oldClientStates', 'left'],
  events: Object.keys(columns.EVENT),
};

export const KINDS = Object.keys(FIELDS) as readonly Kind[];

/** The stores prune a key fetch token after the session idle timeout. */
const TOKEN_LIFETIME_MS_MAX = sessionIdleMs.parse(undefined);

const EXPIRY: { readonly [K in Kind]?: (record: Records[K]) => number } = {
  sessions: ({ lastAccessAt }) => lastAccessAt + SESSION_SECONDS * 1000,
  devices: ({ lastAccessAt }) => lastAccessAt + SESSION_SECONDS * 1000,
  tokens: ({ kind, createdAt }) => createdAt + Math.min(TOKEN_LIFETIME_MS[kind], TOKEN_LIFETIME_MS_MAX),
  messages: ({ createdAt }) => createdAt + DEVICE_COMMAND_LIFETIME_MS,
  mails: ({ takenAt }) => takenAt + MAIL_LIFETIME_MS,
  limits: ({ expiresAt }) => expiresAt,
  events: ({ at }) => at + EVENT_SECONDS * 1000,
};

/** When a record expires, in epoch ms. Its Cassandra TTL does not end earlier. */
export function expiryOf<K extends Kind>(kind: K, record: Records[K]): number {
  return EXPIRY[kind]?.(record) ?? Number.POSITIVE_INFINITY;
}

/** Both stores remember this many client states of a user. */
export const CLIENT_STATES_MAX = 100;

/** Returns the form of a Sync user that is the same for every store. */
export function canonicalUser({ service, email, placedAt, current, ...user }: SyncUser): SyncUser {
  const states = user.oldClientStates.filter((state) => state !== '' && state !== current.clientState);
  const oldClientStates = [...new Set(states.reverse())].slice(0, CLIENT_STATES_MAX).reverse();
  // Cassandra also queues assignments that failed. They have no data, and SQL would take their claims for the user's.
  const wasAssigned = ({ generation, clientState }: Placement) =>
    generation <= current.generation && ['', current.clientState, ...oldClientStates].includes(clientState);
  const left = user.left.filter((data) => data.node !== '' && data.uid !== current.uid && wasAssigned(data));
  return {
    service,
    email,
    placedAt,
    oldClientStates,
    current: canonicalPlacement(current),
    left: left.map(canonicalPlacement).sort((one, other) => one.uid - other.uid),
  };
}

function canonicalPlacement({ uid, node, generation, keysChangedAt, clientState, leftAt }: Placement): Placement {
  return { uid, node, generation, keysChangedAt, clientState, leftAt: node === '' ? 0 : leftAt };
}

/** Returns an event cursor that is valid in every store. @param id unique in the source, at most 32 characters. */
export function portableCursor(at: number, id: string): string {
  return `${String(at).padStart(15, '0')}-000000-${id}`;
}

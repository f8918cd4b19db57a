/**
 * Kysely types for the SQL tables. Columns are named after the fields in `records.ts`, which documents them, so that
 * rows need no mapping.
 */

import type { Generated, Kysely } from 'kysely';
import type { VerifierVersion } from '../../domain/accounts/verifier.ts';
import type { DeviceCommandRecord, DeviceRecord, LimitRecord, OneTimeTokenRecord, SessionRecord } from '../records.ts';

export interface AccountRow {
  uid: string;
  /** Null for a deleted account. This frees the email address, because a unique index allows multiple nulls. */
  normalizedEmail: string | null;
  email: string;
  /** 0 or 1, because SQLite has no boolean type. */
  verified: number;
  generation: number;
  keysChangedAt: number;
  createdAt: number;
  verifierVersion: VerifierVersion;
  authSalt: string;
  sealedSecrets: string;
  sealedEmailCode: string;
  sealedUnlockCode: string | null;
  sealedSecurity: string | null;
  lockedAt: number | null;
  locale: string | null;
  deadAt: number | null;
  spelling: string | null;
  spellingGeneration: number | null;
}

export type SessionRow = Omit<
  { -readonly [Field in keyof SessionRecord]: SessionRecord[Field] },
  'lineage' | 'origin' | 'passwordOnlyAt'
> & {
  lineage: string | null;
  origin: string | null;
};

interface EventRow {
  /** Increases with each insert. SQLite has this column implicitly. */
  rowid: Generated<number>;
  /** On MySQL, null until the feed is next read. */
  cursor: string | null;
  region: string;
  /** Hours since the epoch. */
  hour: number;
  kind: string;
  uid: string;
  at: number;
  /** JSON */
  details: string;
}

export interface MailRow {
  uid: string;
  kind: string;
  id: string;
  /** The encrypted content. Empty if the email will not be retried. */
  sealed: string;
  takenAt: number;
  /** Minutes since the epoch. */
  minute: number;
  failedAt: number | null;
}

/** The token server tables keep Mozilla's table and column names. Times are epoch ms. */
interface ServiceRow {
  id: Generated<number>;
  service: string;
  pattern: string | null;
}

interface NodeRow {
  id: Generated<number>;
  service: number;
  node: string;
  /** Users that may still be assigned to the node until more of its capacity is released: see `node-choice.ts`. */
  available: number;
  current_load: number;
  capacity: number;
  downed: number;
  backoff: number;
}

interface UserRow {
  uid: Generated<number>;
  service: number;
  email: string;
  /** Above 2^53 for retired users, so it is read as text. */
  generation: number | bigint;
  client_state: string;
  created_at: number;
  /** Null while it is the user's current row. */
  replaced_at: number | null;
  /** 0 once the user's data has been purged from the node. */
  nodeid: number;
  keys_changed_at: number | bigint | null;
}

export interface Tables {
  accounts: AccountRow;
  sessions: SessionRow;
  oneTimeTokens: { -readonly [Member in keyof OneTimeTokenRecord]: OneTimeTokenRecord[Member] };
  devices: { -readonly [Member in keyof DeviceRecord]: DeviceRecord[Member] };
  deviceCommands: Omit<{ -readonly [Member in keyof DeviceCommandRecord]: DeviceCommandRecord[Member] }, 'index'> & {
    index: Generated<number>;
  };
  limits: { -readonly [Member in keyof LimitRecord]: LimitRecord[Member] } & { limitKey: string };
  events: EventRow;
  mails: MailRow;
  services: ServiceRow;
  nodes: NodeRow;
  users: UserRow;
  feedReaders: { region: string; reader: string; cursor: string | null; holder: string; heldUntil: number };
  /** Users who were assigned to the node up to `revoked_before` are reassigned. */
  node_meta: { node_id: number; revoked_before: number };
  /** SQLite only. */
  accountChanges: { number: number; uid: string };
  /** MySQL only. */
  counters: { name: string; value: number };
}

export type Database = Kysely<Tables>;

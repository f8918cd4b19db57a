/** The lock on a user's row, which every change to the user's data must hold. */

import type { Database } from '../../../storage/sql/schema.ts';
import { runTransaction } from '../../../storage/sql/unavailable.ts';
import type { Caller } from '../ports.ts';
import { type Context, query } from './database.ts';
import { mustClaim } from './decisions.ts';

/** InnoDB reads the whole payload of a row that it locks for an update, so only a few small ones are locked early. */
const EARLY_RECORDS_MAX = 20;
const EARLY_RECORD_BYTES_MAX = 65_536;

type Claimant = Pick<Caller, 'uid' | 'owner'>;

/** Naming the rows that will change lets the transaction find another program's lock on them without waiting. */
interface LockRequest extends Claimant {
  readonly collection?: string;
  readonly ids?: readonly string[];
}

/**
 * Runs a transaction that first locks the user's row. Its later statements see all earlier writes. It is repeated after
 * a deadlock or a lock conflict, but never after a commit whose outcome is unknown.
 */
export function withUserLock<Result>(
  { connection, writeSlots }: Context,
  request: LockRequest,
  work: (transaction: Database) => Promise<Result>,
): Promise<Result> {
  return writeSlots.retryWhileLocked((mayWait) =>
    runTransaction(connection, undefined, async (transaction) => {
      await (mayWait ? claimUid : claimUidWithoutWaiting)(transaction, request);
      return work(transaction);
    }),
  );
}

/** Creates or locks the user's row, and sets its owner if it has none. */
export async function claimUid(database: Database, { uid, owner }: Claimant): Promise<void> {
  await query(
    database,
    'insert into users (uid, owner) values (?, ?) as sent on duplicate key update owner = ifnull(users.owner, sent.owner)',
    [uid, owner ?? null],
  );
}

async function claimUidWithoutWaiting(transaction: Database, request: LockRequest): Promise<void> {
  const { uid, collection = null, ids = [] } = request;
  const [user] = await query<{ owner: string | null }>(
    transaction,
    `select u.owner from users u left join collections c on c.uid = u.uid and c.name = ?
       left join json_table(?, '$[*]' columns (id varchar(64) path '$')) sent on true
       left join records r force index (primary) on r.collection = c.number and r.id = sent.id
       left join records locked force index (primary) on locked.collection = c.number
         and locked.id = if(r.bytes <= ${EARLY_RECORD_BYTES_MAX}, r.id, null)
     where u.uid = ? for update of u, c, locked nowait`,
    [collection, JSON.stringify(ids.slice(0, EARLY_RECORDS_MAX)), uid],
  );
  if (user === undefined || mustClaim(request, user)) await claimUid(transaction, request);
}

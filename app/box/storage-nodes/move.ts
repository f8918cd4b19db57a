/**
 * Keeps Sync data reachable when the URL of a box (the single-host deployment) changes.
 * Sync user ids contain the host name (UID@HOST), and a storage node is identified by its URL. After a URL change,
 * every user would therefore appear to be new and get empty storage. To prevent that, the "move" in this file renames
 * the users and the built-in storage node. The node keeps its settings and secrets.
 * The move runs before any service starts. Each step is idempotent and the former URLs are deleted last, so the next
 * start completes an interrupted move, even if the URL has changed again.
 */

import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { signingSecretSchema, withMovedNodeSecrets } from '../../domain/assignments/signing-secret.ts';
import { retry } from '../../platform/concurrency/waiting.ts';
import type { Log } from '../../platform/log/log.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret, secretFilePath } from '../../platform/settings/secrets.ts';
import { addPendingAddress, deleteOtherAddresses } from '../../services/syncstorage/sqlite/addresses.ts';
import type { NodeRecord } from '../../storage/assignment-ports.ts';
import { moveNode } from '../../storage/move-node.ts';
import { type MovedUsers, moveUsers } from '../../storage/move-users.ts';
import type { Store } from '../../storage/open.ts';
import { storeOf } from '../../storage/settings.ts';
import { type DataFolder, DataFolderRefused } from '../data-folder/data-folder.ts';
import { hasUsersToMove, readActivity, readBuiltInNodeUrls } from '../data-folder/storage-history.ts';
import { MOZILLA_USERS_HOST } from '../options/accounts-service.ts';
import type { BoxPlan } from '../plan/roles.ts';

/**
 * Hosts in user ids that are not former names of this box, so their users are not renamed: the identity provider of load
 * tests (`--loadtest`), and Mozilla's, in case the folder's record of it was lost with the signing secret.
 */
const FOREIGN_HOSTS = ['loadtest.local', MOZILLA_USERS_HOST];
/** The default node capacity in development. The operator did not choose it, so a move to production replaces it. */
const DEVELOPMENT_CAPACITY = 1_000_000;
/**
 * The maximum number of attempts to reach the account store. The store may be migrating its schema, or be locked by a
 * dbwriter left over from a killed run.
 */
const OPEN_ATTEMPTS_MAX = 60;
const OPEN_RETRY_INTERVAL_MS = 500;
const BUSY_TIMEOUT_MS = 5000;
const MAX_INACTIVE_DATA_WARNINGS = 100;

interface MoveOptions {
  readonly data: Pick<DataFolder, 'sqliteFile' | 'recordsFile'> & {
    readonly secrets: Pick<DataFolder['secrets'], 'tokenSigning'>;
  };
  readonly plan: Pick<BoxPlan, 'publicUrl' | 'builtInStorage' | 'roles' | 'externalAccounts'>;
  readonly log: Log;
}

/**
 * Performs the move if the URL has changed.
 * @throws DataFolderRefused if the move fails. The services must not start in that case, because users would get empty
 * storage.
 */
export async function migrateToCurrentUrl(options: MoveOptions): Promise<void> {
  const { data, plan, log } = options;
  const host = new URL(plan.publicUrl).host;
  const dbwriterSettings = plan.roles.find(({ name }) => name === 'dbwriter')?.settings ?? {};
  const node = plan.builtInStorage?.node;
  const hasNodeMoved = node !== undefined && readBuiltInNodeUrls(data.recordsFile).some((address) => address !== node);
  const usesSqlite = dbwriterSettings['DBWRITER_STORE'] === 'sqlite';
  // The users of an external accounts service are named after its host, which cannot change.
  const movesUsers = plan.externalAccounts === undefined;
  if (!hasNodeMoved && !movesUsers) return;
  if (usesSqlite && !hasNodeMoved && !hasUsersToMove(data.sqliteFile, { host, foreignHosts: FOREIGN_HOSTS })) return;
  let store: Store | undefined;
  try {
    store = await openAccountStore(dbwriterSettings, { host, log });
    const capacity = dbwriterSettings['DBWRITER_STORAGE_NODE_CAPACITY'];
    if (hasNodeMoved)
      await moveBuiltInNode(store, { ...options, node, capacity: capacity ? Number(capacity) : undefined });
    if (!movesUsers) return;
    // Read the URLs from the database, because a disabled storage service is not moved and keeps its old URL.
    const builtInNodeUrls = readBuiltInNodeUrls(data.recordsFile);
    const activityOf = (user: { uid: number; node: string }) =>
      builtInNodeUrls.includes(user.node) ? readActivity(data.recordsFile, user.uid) : undefined;
    logMovedUsers(await moveUsers({ store, host, foreignHosts: FOREIGN_HOSTS, activityOf }), { host, log });
  } catch (cause) {
    throw new DataFolderRefused(
      `the Sync data cannot be moved to ${plan.publicUrl}: ${formatErrorChain(cause)}. Nothing is lost; the next start continues the move`,
      { cause },
    );
  } finally {
    await store?.close();
  }
}

function formatErrorChain(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${formatErrorChain(error.cause)}`;
}

/** Opens the account store with the dbwriter's settings, and waits until it responds. */
async function openAccountStore(
  dbwriterSettings: Readonly<Record<string, string>>,
  { host, log }: { readonly host: string; readonly log: Log },
): Promise<Store> {
  // Imported lazily, because most starts need no move.
  const { readDbwriterConfig } = await import('../../services/dbwriter/config.ts');
  const { openStore } = await import('../../storage/open.ts');
  const config = readDbwriterConfig(dbwriterSettings);
  const settings = storeOf('DBWRITER', config);
  const store = openStore({
    // Listing all users takes longer than a request may.
    settings: settings.STORE === 'mysql' ? { ...settings, MYSQL_REQUEST_MS_MAX: 60_000 } : settings,
    region: config.DBWRITER_REGION,
    accountsHost: host,
    migrate: config.DBWRITER_MIGRATE_AT_START,
    sessionIdleMs: config.DBWRITER_SESSION_IDLE_MS,
    now: Date.now,
    log,
  });
  await retry(() => store.ping(), {
    shouldRetry: (_error, attempt) => attempt < OPEN_ATTEMPTS_MAX,
    pause: () => wait(OPEN_RETRY_INTERVAL_MS),
  }).catch(async (error: unknown) => {
    await store.close();
    throw error;
  });
  return store;
}

interface NodeMoveOptions extends MoveOptions {
  readonly node: string;
  /** The capacity of a new node in production; undefined in development. */
  readonly capacity: number | undefined;
}

async function moveBuiltInNode(store: Store, { data, node, capacity, log }: NodeMoveOptions): Promise<void> {
  using records = new DatabaseSync(data.recordsFile, { timeout: BUSY_TIMEOUT_MS });
  const addresses = addPendingAddress(records, node);
  const reference = data.secrets.tokenSigning;
  const secret = await readJsonSecret(reference, signingSecretSchema);
  const updatedSecret = withMovedNodeSecrets(secret, { to: node, addresses });
  if (updatedSecret !== secret)
    await writeSecretFile(secretFilePath(reference), JSON.stringify(updatedSecret), { replace: true });
  const capacityOf = (oldNode: NodeRecord) =>
    oldNode.capacity === DEVELOPMENT_CAPACITY && oldNode.node.startsWith('http:')
      ? (capacity ?? oldNode.capacity)
      : oldNode.capacity;
  const mergedNodes = await moveNode(store, { to: node, addresses, capacityOf });
  deleteOtherAddresses(records, node);
  log.info({ node }, `moved the storage node from ${addresses.filter((url) => url !== node).join(' and ')}`);
  // The built-in service may have had a node record for each of its URLs. The move merges them and keeps the settings
  // of the last record, so warn about the other records' settings.
  const applied = mergedNodes.at(-1);
  const describeSettings = (record: NodeRecord) =>
    `capacity ${record.capacity}, ${record.closed ? 'closed' : 'open'}${record.down ? ', down' : ''}`;
  for (const dropped of mergedNodes.slice(0, -1))
    if (applied !== undefined && describeSettings(dropped) !== describeSettings(applied))
      log.warn(
        `${dropped.node} (${describeSettings(dropped)}) and ${applied.node} (${describeSettings(applied)}) were the same storage service, and the settings of the latter apply; change them with \`picl-idp nodes update ${node}\``,
      );
}

function logMovedUsers({ formerHosts, renamed, kept }: MovedUsers, { host, log }: { host: string; log: Log }): void {
  if (renamed > 0) log.info({ host }, `moved ${renamed} Sync users from ${formerHosts.join(' and ')}`);
  const origin =
    formerHosts.length === 0 ? 'another name of this server' : `${formerHosts.join(' and ')}, before ${host}`;
  for (const { user, number } of kept.slice(0, MAX_INACTIVE_DATA_WARNINGS))
    log.warn(
      `${user} has several sets of Sync data, from syncing under ${origin}, and they cannot be merged on the server. Set ${number} is kept but not in use: switch to it with \`picl-idp users switch ${user} --set ${number}\`, or see docs/self-hosting/moving.md`,
    );
  if (kept.length > MAX_INACTIVE_DATA_WARNINGS)
    log.warn(
      `${kept.length - MAX_INACTIVE_DATA_WARNINGS} more sets of Sync data are kept; \`picl-idp users show\` lists those of a user`,
    );
}

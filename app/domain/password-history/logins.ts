/** Reads and compares the decrypted records of Sync's `passwords` collection. */

/** A saved login, in Sync's format. Other fields are kept, because newer clients may depend on them. */
export interface Login {
  readonly id: string;
  /** The site's origin. */
  readonly hostname: string;
  readonly password: string;
  readonly username?: string | null | undefined;
  /** The origin that the form is sent to. */
  readonly formSubmitURL?: string | null | undefined;
  /** The realm of HTTP authentication. */
  readonly httpRealm?: string | null | undefined;
  readonly [field: string]: unknown;
}

export type PasswordRecord = Login | 'tombstone' | 'unreadable';

/** The current records of the collection, by id. */
export type LiveRecords = ReadonlyMap<string, PasswordRecord>;

const OPTIONAL_TEXT_FIELDS = ['username', 'formSubmitURL', 'httpRealm'] as const;

/** @param cleartext the parsed JSON of the record with this id, or undefined if it could not be decrypted */
export function parsePasswordRecord(id: string, cleartext: unknown): PasswordRecord {
  const fields: Readonly<Record<string, unknown>> = Object(cleartext);
  // The inner id is optional: the Rust engine's tombstones have none.
  if ((fields['id'] ?? id) !== id) return 'unreadable';
  if (fields['deleted']) return 'tombstone';
  const isValid =
    [fields['hostname'], fields['password']].every((value) => typeof value === 'string' && value !== '') &&
    OPTIONAL_TEXT_FIELDS.every((name) => typeof (fields[name] ?? '') === 'string');
  return isValid ? ({ ...fields, id } as Login) : 'unreadable';
}

/**
 * Whether devices sync passwords in the format that is read here. If they do not, turning that on wipes the collection.
 * Devices that each choose their own engines ignore `declined`, and list in `meta/syncids` those that `meta/global` lacks.
 * @param metaGlobal the payload of `meta/global`
 * @param metaSyncIds the payload of `meta/syncids`, or an empty string
 */
export function syncsPasswords(metaGlobal: string, metaSyncIds: string): boolean {
  try {
    const { storageVersion, syncID, engines, declined } = JSON.parse(metaGlobal);
    if (storageVersion !== 5) return false;
    if (engines?.passwords && !declined?.includes('passwords')) return engines.passwords.version === 1;
    const syncIds = JSON.parse(metaSyncIds);
    if (syncIds.version !== 1 || syncIds.globalSyncID !== syncID) return false;
    return (engines?.passwords ?? syncIds.engines.passwords).version === 1;
  } catch {
    return false;
  }
}

export function asLogin(record: PasswordRecord | undefined): Login | undefined {
  return typeof record === 'object' ? record : undefined;
}

/** Equal for logins that differ only in their ids, times, use counts and other metadata. */
export function contentOf(login: Login): string {
  return JSON.stringify([login.hostname, login.password, ...OPTIONAL_TEXT_FIELDS.map((name) => login[name] ?? '')]);
}

/** Finds the logins that Firefox would merge: those with the same site, realm, username and form target. */
export class DuplicateIndex {
  readonly #logins = new Map<string, Login[]>();

  constructor(live: LiveRecords) {
    for (const record of live.values()) if (typeof record === 'object') this.add(record);
  }

  add(login: Login): void {
    const key = indexKey(login);
    const logins = this.#logins.get(key) ?? [];
    logins.push(login);
    this.#logins.set(key, logins);
  }

  /** Includes the login itself, if it was added. */
  matchesOf(login: Login): readonly Login[] {
    return (this.#logins.get(indexKey(login)) ?? []).filter((other) => hasMatchingTarget(login, other));
  }

  duplicatesOf(login: Login): readonly Login[] {
    return this.matchesOf(login).filter(({ id }) => id !== login.id);
  }
}

/** Whether Firefox would merge the two, if their ids differed. */
export function areDuplicates(left: Login, right: Login): boolean {
  return indexKey(left) === indexKey(right) && hasMatchingTarget(left, right);
}

/**
 * - `live`: the login's password is saved already, under this or another id.
 * - `unreadable`: the live record with its id cannot be read.
 * - `duplicate`: a live login with another id has its site and username, but another password.
 * @returns undefined if the login can be uploaded as it is
 */
export function compareWithLive(
  login: Login,
  live: LiveRecords,
  index: DuplicateIndex,
): 'live' | 'unreadable' | 'duplicate' | undefined {
  const record = live.get(login.id);
  // Reverting only the password adds no duplicate, even if the login has one already.
  if (typeof record === 'object' && contentOf({ ...record, password: login.password }) === contentOf(login))
    return record.password === login.password ? 'live' : undefined;
  const duplicates = index.duplicatesOf(login);
  if (duplicates.some(({ password }) => password === login.password)) return 'live';
  if (record === 'unreadable') return 'unreadable';
  return duplicates.length > 0 ? 'duplicate' : undefined;
}

/** An empty form target matches any other. Firefox stores it for a login that the user has typed in or imported. */
function hasMatchingTarget(left: Login, right: Login): boolean {
  return !left.formSubmitURL || !right.formSubmitURL || left.formSubmitURL === right.formSubmitURL;
}

function indexKey({ hostname, httpRealm, username }: Login): string {
  return JSON.stringify([hostname, httpRealm ?? '', username ?? '']);
}

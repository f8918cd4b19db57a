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
 * @param metaGlobal the payload of `meta/global`
 */
export function syncsPasswords(metaGlobal: string): boolean {
  try {
    const { storageVersion, engines, declined } = JSON.parse(metaGlobal);
    return storageVersion === 5 && engines.passwords.version === 1 && !declined?.includes('passwords');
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

  /** An empty form target matches any other. Firefox stores it for a login that the user has typed in or imported. */
  duplicatesOf(login: Login): readonly Login[] {
    const matches = ({ formSubmitURL }: Login) =>
      !formSubmitURL || !login.formSubmitURL || formSubmitURL === login.formSubmitURL;
    return (this.#logins.get(indexKey(login)) ?? []).filter((other) => other.id !== login.id && matches(other));
  }
}

function indexKey({ hostname, httpRealm, username }: Login): string {
  return JSON.stringify([hostname, httpRealm ?? '', username ?? '']);
}

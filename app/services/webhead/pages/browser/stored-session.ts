/**
 * Keeps the account page's session in sessionStorage so that it survives a reload. Only this tab and its duplicates can
 * read it, and it is deleted when the tab closes. Keys and sessions owned by Firefox are never stored.
 */

const STORAGE_KEY = 'picl-idp.session';

export interface StoredSession {
  readonly uid: string;
  readonly sessionToken: string;
}

/** @returns undefined if there is no session or storage is disabled */
export function storedSession(): StoredSession | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

export function storeSession({ uid, sessionToken }: StoredSession): void {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ uid, sessionToken }));
  } catch {
    // Without storage, the session lives as long as the page.
  }
}

export function forgetSession(): void {
  try {
    sessionStorage.removeItem(STORAGE_KEY);
  } catch {
    // Without storage, there is nothing to delete.
  }
}

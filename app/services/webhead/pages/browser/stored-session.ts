/**
 * Keeps the account page's session in sessionStorage so that it survives a reload. Only this tab and its duplicates can
 * read it, and it is deleted when the tab closes. Keys and sessions owned by Firefox are never stored.
 */

const NAME = 'picl-idp.session';

export interface StoredSession {
  readonly uid: string;
  readonly sessionToken: string;
}

/** @returns undefined if there is no session or storage is disabled */
export function storedSession(): StoredSession | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(NAME) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

export function storeSession({ uid, sessionToken }: StoredSession): void {
  try {
    sessionStorage.setItem(NAME, JSON.stringify({ uid, sessionToken }));
  } catch {
    // Without storage, the session lives as long as the page.
  }
}

export function forgetSession(): void {
  try {
    sessionStorage.removeItem(NAME);
  } catch {
    // Without storage, there is nothing to delete.
  }
}

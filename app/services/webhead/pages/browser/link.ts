/** Reads the link that opened a page. It is kept in sessionStorage for a reload, because the address bar is cleared. */

const STORAGE_KEY = `picl-idp.link:${location.pathname}`;
/** Punctuation that a link picks up from the sentence around it. */
const TRAILING_PUNCTUATION = /[^\p{L}\p{M}\p{N}]+$/u;

export function readLink(): URLSearchParams {
  const query = new URLSearchParams(location.search || storedLink());
  for (const name of ['uid', 'token', 'code', 'email']) {
    const value = query.get(name);
    if (value !== null) query.set(name, value.replace(TRAILING_PUNCTUATION, ''));
  }
  storeLink(query.toString());
  return query;
}

function storedLink(): string {
  try {
    return sessionStorage.getItem(STORAGE_KEY) ?? '';
  } catch {
    return '';
  }
}

function storeLink(query: string): void {
  try {
    sessionStorage.setItem(STORAGE_KEY, query);
  } catch {
    // Without storage, the user must open the link again after a reload.
  }
}

/** Calls the admin API. The session is kept in the tab's storage, because other origins could send a cookie along. */

import { UserFacingError } from '../../../services/webhead/pages/browser/form.ts';
import { readFromTab, writeToTab } from '../../../services/webhead/pages/browser/tab-storage.ts';
import type { ActionResult } from '../api.ts';

const SESSION_KEY = 'admin-session';
/** Longer than the server's calls to the dbwriter. */
const TIMEOUT_MS = 30_000;

let onSessionEnd = (): void => undefined;
/** Also kept in memory, because a browser that blocks cookies has no tab storage. */
let session = readFromTab<string>(SESSION_KEY);

export function hasSession(): boolean {
  return session !== undefined;
}

export function startSession(newSession: string): void {
  session = newSession;
  writeToTab(SESSION_KEY, session);
}

export function endSession(): void {
  session = undefined;
  writeToTab(SESSION_KEY, session);
  onSessionEnd();
}

export function whenSessionEnds(listener: () => void): void {
  onSessionEnd = listener;
}

/** Sends a GET request, or a POST request if there is a body. @throws UserFacingError */
export async function call<Result>(path: string, body?: object): Promise<Result> {
  const headers = new Headers(session === undefined ? {} : { authorization: `Bearer ${session}` });
  if (body !== undefined) headers.set('content-type', 'application/json');
  const advice = body === undefined ? '' : ' Refresh, and check whether your change was made.';
  const response = await fetch(`${document.body.dataset['api']}/${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers,
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new UserFacingError(`The server did not respond.${advice}`);
  });
  if (response.ok) return response.json();
  if (response.status === 401) endSession();
  // A proxy's error page is not JSON.
  const { message } = await response.json().catch(() => ({}));
  throw new UserFacingError(message ?? `The proxy responded with status ${response.status}.${advice}`);
}

/** Sends an action, and then reloads the lists, because even a failed action may have changed them. */
export function change(path: string, body: object, reload: () => Promise<unknown>): Promise<ActionResult> {
  // A failed reload must not hide the action's result.
  return call<ActionResult>(path, body).finally(() => reload().catch(() => undefined));
}

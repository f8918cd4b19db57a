/** Runs the password history page from a sign-in until its session ends. */

import { PASSWORD_HISTORY_PATH } from '../../../../../domain/password-history/api.ts';
import type { ListedVersion } from '../../../../../domain/password-history/listing.ts';
import { element, runAction, UserFacingError } from '../form.ts';
import { failureMessage } from '../messages.ts';
import { show } from '../views.ts';
import type { PasswordHistoryAccess } from './access.ts';
import { importKeyBundle } from './encryption.ts';
import { downloadHistory, type EncryptedStorage, listHistory, type RestoreResult, restoreVersions } from './history.ts';
import { createVersionList } from './list.ts';
import { HISTORY_MESSAGES } from './messages.ts';
import { connectStorage, hasStatus, StorageError } from './storage.ts';

/** A single timeout would be late after the computer has slept. */
const EXPIRY_CHECK_INTERVAL_MS = 1000;
const OVER_QUOTA_CODE = '14';

type EndReason = 'expired' | 'signedOut';

interface Visit extends EncryptedStorage {
  /** Aborted with an {@link EndReason} when the session ends. */
  readonly signal: AbortSignal;
  end(reason: EndReason): void;
}

/** @param showSignIn returns to the sign-in form. @returns a function that opens the history with a new session */
export function createHistoryPage(showSignIn: () => void): (access: PasswordHistoryAccess) => Promise<void> {
  let visit: Visit | undefined;
  const list = createVersionList((versions) => restore(versions));

  /** Runs one action at a time. Its message appears above the list, because the list is replaced. */
  const act = (action: (visit: Visit) => Promise<string>): void => {
    const current = visit;
    if (current === undefined || element('history-controls').inert) return;
    void runAction([element('history-refresh')], async () => {
      setBusy(true);
      try {
        const text = await action(current);
        current.signal.throwIfAborted();
        return text;
      } catch (error) {
        if (hasStatus(error, 401)) current.end('expired');
        if (current.signal.aborted) return HISTORY_MESSAGES[current.signal.reason as EndReason];
        throw new UserFacingError(describeFailure(error));
      } finally {
        if (visit === current) setBusy(false);
      }
    });
  };

  const refresh = async (current: Visit): Promise<void> => {
    showProgress('loading');
    const history = await downloadHistory(current.call);
    // The user can erase the history even if the live logins cannot be read now.
    showSettings(history);
    const listing = await listHistory(current, history, (done, total) => showProgress('decrypting', done / total));
    current.signal.throwIfAborted();
    list.replace(listing);
    element('history-empty').hidden ||= !history.isEnabled;
    const { canRestore, versions, unreadableCount } = listing;
    showText('history-not-synced', !canRestore && versions.length > 0 && HISTORY_MESSAGES.notSynced);
    showText('history-unreadable', unreadableCount > 0 && HISTORY_MESSAGES.unreadableVersions(unreadableCount));
  };

  /** A change has succeeded even if the list cannot be refreshed. @returns a message in that case */
  const refreshAfterChange = (current: Visit): Promise<string> =>
    refresh(current).then(
      () => '',
      () => HISTORY_MESSAGES.listOutdated,
    );

  const restore = (versions: readonly ListedVersion[]) =>
    act(async (current) => {
      showProgress('restoring');
      const onProgress = (done: number, total: number) => showProgress('restoring', done / total);
      const result = await restoreVersions(current, versions, onProgress).catch((error: unknown) => {
        if (hasStatus(error, 401)) throw error;
        throw new UserFacingError(`${describeFailure(error)} ${HISTORY_MESSAGES.interrupted}`);
      });
      const isUndo = versions.every(({ kind }) => kind === 'replacedByRestore');
      const text = `${describeResult(result, isUndo)} ${await refreshAfterChange(current)}`.trim();
      if (result.outcome !== 'finished' || result.skippedCount > 0) throw new UserFacingError(text);
      return text;
    });

  const change = (id: string, done: 'erased' | 'turnedOff' | 'turnedOn', body?: { isEnabled: boolean }) =>
    element(id).addEventListener('click', () =>
      act(async (current) => {
        await current.call(PASSWORD_HISTORY_PATH, body ? { method: 'PUT', body } : { method: 'DELETE' });
        clearVersions();
        // The button is in a closed `details` now, where `runAction` cannot focus it.
        element('status').focus();
        return `${HISTORY_MESSAGES[done]} ${await refreshAfterChange(current)}`.trim();
      }),
    );

  const clearVersions = () => {
    list.replace();
    for (const id of ['history-not-synced', 'history-unreadable']) showText(id, false);
    for (const details of element('history').querySelectorAll('details')) details.open = false;
  };
  const load = () => act((current) => refresh(current).then(() => ''));
  const leave = (reason: EndReason) => {
    visit?.end(reason);
    void runAction([], async () => HISTORY_MESSAGES[reason]);
  };

  change('history-erase', 'erased');
  change('history-turn-off', 'turnedOff', { isEnabled: false });
  change('history-turn-on', 'turnedOn', { isEnabled: true });
  element('history-refresh').addEventListener('click', load);
  element('restore-selected').addEventListener('click', () => restore(list.selected()));
  element('history-sign-out').addEventListener('click', () => leave('signedOut'));
  addEventListener('pagehide', () => visit?.end('signedOut'));

  return async ({ syncToken, syncKey: keyBytes, expiresAt, signOut }) => {
    const syncKey = await importKeyBundle(keyBytes);
    const controller = new AbortController();
    const { signal } = controller;
    const timer = setInterval(() => Date.now() >= expiresAt && leave('expired'), EXPIRY_CHECK_INTERVAL_MS);
    signal.addEventListener('abort', () => {
      clearInterval(timer);
      visit = undefined;
      void signOut();
      clearVersions();
      showSettings(undefined);
      showSignIn();
    });
    const call = connectStorage({ syncToken, origin: location.origin, signal, onWait: () => showProgress('waiting') });
    visit = { call, syncKey, signal, end: (reason) => controller.abort(reason) };
    element('history-ends').textContent = HISTORY_MESSAGES.endsAt(expiresAt);
    setBusy(false);
    show('history');
    load();
  };
}

function setBusy(isBusy: boolean): void {
  element('history-controls').inert = isBusy;
  element('history-progress').hidden = true;
}

/** @param fraction from 0 to 1, or undefined if the amount of work is unknown */
function showProgress(step: 'loading' | 'decrypting' | 'restoring' | 'waiting', fraction?: number): void {
  const bar = element<HTMLProgressElement>('history-bar');
  if (fraction === undefined) bar.removeAttribute('value');
  else bar.value = fraction;
  // Screen readers announce every assignment.
  const label = element('history-step');
  if (label.textContent !== HISTORY_MESSAGES[step]) label.textContent = HISTORY_MESSAGES[step];
  element('history-progress').hidden = false;
}

function showSettings(history: { readonly isEnabled: boolean; readonly since: number } | undefined): void {
  element('history-on').hidden = history?.isEnabled !== true;
  element('history-off').hidden = history?.isEnabled !== false;
  showText('history-reach', history?.isEnabled === true && HISTORY_MESSAGES.reach(history.since));
}

/** Hides the element if there is no text. */
function showText(id: string, text: string | false): void {
  Object.assign(element(id), { textContent: text || '', hidden: !text });
}

function describeResult({ outcome, restoredCount, skippedCount }: RestoreResult, isUndo: boolean): string {
  const sentences = [
    restoredCount > 0 && HISTORY_MESSAGES[isUndo ? 'undone' : 'restored'](restoredCount),
    skippedCount > 0 && HISTORY_MESSAGES.skipped(skippedCount),
    outcome === 'not-synced' && HISTORY_MESSAGES.stopped,
    outcome === 'too-many-conflicts' && HISTORY_MESSAGES.tooManyConflicts,
  ];
  return sentences.filter(Boolean).join(' ');
}

function describeFailure(error: unknown): string {
  if (error instanceof UserFacingError) return error.message;
  if (hasStatus(error, 503)) return HISTORY_MESSAGES.unavailable;
  const isOverQuota = error instanceof StorageError && error.body === OVER_QUOTA_CODE;
  return isOverQuota ? HISTORY_MESSAGES.overQuota : failureMessage(error);
}

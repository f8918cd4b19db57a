/** Renders the password history page, whose script shows one section at a time, and its entry on the account page. */

import { codeField, emailField, passwordField } from './fields.ts';
import { passwordHistoryTexts } from './password-history-texts.ts';
import type { PageLanguage, PageTexts } from './texts.ts';

/** Below the base path of the pages. */
export const PASSWORD_HISTORY_PAGE_PATH = '/password_history';

interface HistoryPageOptions {
  readonly language: PageLanguage;
  /** The base path of the pages. */
  readonly base: string;
  /** 0 if the server keeps no history. */
  readonly passwordHistoryDays: number;
}

export function passwordHistoryLink({ language, base, passwordHistoryDays }: HistoryPageOptions): string {
  if (passwordHistoryDays === 0) return '';
  const history = passwordHistoryTexts(language);
  return `<h3>${history.title}</h3>
<p>${history.retention(passwordHistoryDays)}</p>
<p><a href="${base}${PASSWORD_HISTORY_PAGE_PATH}">${history.open}</a></p>`;
}

/** For the confirmation of "Delete synced data". */
export function passwordHistoryErasure({ language, passwordHistoryDays }: HistoryPageOptions): string {
  return passwordHistoryDays === 0 ? '' : `<p class="warning">${passwordHistoryTexts(language).erasedWithData}</p>`;
}

export function passwordHistorySections(texts: PageTexts, options: HistoryPageOptions): string {
  const history = passwordHistoryTexts(options.language);
  const syncFirst = `<p class="warning"><strong>${history.syncFirst}</strong> ${history.syncFirstReason}</p>`;
  const linkButton = (id: string, label: string) => `<button type="button" id="${id}" class="link">${label}</button>`;
  const confirmation = (id: string, label: string) =>
    `<p class="buttons"><button type="button" id="${id}" class="danger">${label}</button></p>`;
  return `<section id="history-sign-in" hidden>
<h1 tabindex="-1">${history.title}</h1>
<p>${history.retention(options.passwordHistoryDays)}</p>
${syncFirst}
<p>${history.signInIntro}</p>
<form id="history-password">${emailField(texts)}
${passwordField(texts)}
<button type="submit">${texts.signIn}</button></form>
<p class="other"><a href="${options.base}/">${texts.accountTitle}</a></p>
</section>
<section id="history-second-step" hidden>
<h1>${texts.totp}</h1>
<form id="history-code">${codeField(texts)}<button type="submit">${texts.signIn}</button></form>
<p class="other"><button type="button" id="cancel-code" class="link">${texts.cancel}</button></p>
</section>
<section id="history" hidden>
<h1 tabindex="-1">${history.title}</h1>
${syncFirst}
<p class="buttons">${linkButton('history-refresh', history.refresh)}${linkButton('history-sign-out', texts.signOut)}</p>
<div id="history-progress" hidden><span id="history-step" aria-live="polite"></span>
<progress id="history-bar" aria-labelledby="history-step"></progress></div>
<div id="history-controls">
<p id="history-not-synced" class="warning" hidden></p>
<p id="history-unreadable" class="warning" hidden></p>
<p id="history-empty" hidden>${history.empty}</p>
<div id="history-versions" hidden>
<h2>${history.versions}</h2>
<label>${history.search}<input id="history-search" type="search" autocomplete="off" autocapitalize="none" spellcheck="false" maxlength="500"></label>
<p id="history-count" class="hint" aria-live="polite"></p>
<div id="history-groups"></div>
<p id="history-selection" hidden><button type="button" id="restore-selected"></button></p>
</div>
<p id="history-reach" class="hint" hidden></p>
<p id="history-ends" class="hint"></p>
<div id="history-on" hidden>
<h2>${history.settings}</h2>
<details><summary>${history.erase}</summary>
<p>${history.eraseWarning} ${history.backups}</p>
${confirmation('history-erase', history.confirmErase)}</details>
<details><summary>${history.turnOff}</summary>
<p>${history.turnOffWarning} ${history.backups}</p>
${confirmation('history-turn-off', history.confirmTurnOff)}</details>
</div>
<div id="history-off" hidden>
<p>${history.off}</p>
<p class="buttons"><button type="button" id="history-turn-on">${history.turnOn}</button></p>
</div>
</div>
<p class="other"><a href="${options.base}/">${texts.accountTitle}</a></p>
</section>`;
}

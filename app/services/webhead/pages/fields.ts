/** Renders the form fields and buttons that several pages share. */

import type { PageTexts } from './texts.ts';

/**
 * Attributes for email inputs. They avoid `type="email"`, because some browsers then reject or convert non-ASCII input.
 * The address salts the password hash, so it must stay exactly as typed.
 */
export const EMAIL_INPUT_ATTRIBUTES =
  'type="text" inputmode="email" autocomplete="username" autocapitalize="none" spellcheck="false"';

export function secondaryButton(id: string, label: string): string {
  return `<button type="button" id="${id}" class="second">${label}</button>`;
}

export function codeField(texts: PageTexts, attributes = ''): string {
  return `<label>${texts.code}<input name="code" autocomplete="one-time-code" spellcheck="false" required maxlength="32" ${attributes}></label>
<p class="hint">${texts.codeHint}</p>`;
}

/** A hidden username field that identifies the account to password managers. */
export const HIDDEN_USERNAME_INPUT = '<input name="owner" type="email" autocomplete="username" hidden>';

export function emailField(texts: PageTexts): string {
  return `<label>${texts.email}<input name="email" ${EMAIL_INPUT_ATTRIBUTES} required maxlength="255"></label>`;
}

/** A browser must not change a shown password, or send it to a spelling service. */
const PASSWORD_ATTRIBUTES = 'autocapitalize="none" autocorrect="off" spellcheck="false" required';

/** @param names the password fields of the same form that it shows */
export function showPasswordButton(
  { showPassword, hidePassword }: Pick<PageTexts, 'showPassword' | 'hidePassword'>,
  names: readonly string[],
): string {
  return `<div class="reveal"><button type="button" class="link" data-reveals="${names.join(' ')}" data-hide="${hidePassword}">${showPassword}</button></div>`;
}

export function passwordField(texts: PageTexts, name: 'password' | 'oldPassword' = 'password'): string {
  return `<label>${texts[name]}<input name="${name}" type="password" autocomplete="current-password" ${PASSWORD_ATTRIBUTES}></label>
${showPasswordButton(texts, [name])}`;
}

export function newPasswordFields(texts: PageTexts): string {
  return `<label>${texts.newPassword}<input name="newPassword" type="password" autocomplete="new-password" ${PASSWORD_ATTRIBUTES} minlength="8"></label>
<p class="hint">${texts.passwordHint}</p>
<label>${texts.newPasswordAgain}<input name="again" type="password" autocomplete="new-password" ${PASSWORD_ATTRIBUTES} minlength="8"></label>
${showPasswordButton(texts, ['newPassword', 'again'])}
`;
}

/** Form helpers. They run one action at a time and show its result in a status line that screen readers announce. */

import { isEmailAddress } from '../../../../domain/accounts/email-address.ts';
import { failureMessage, message } from './messages.ts';

/** An error that the user can correct. Its message is displayed as is. */
export class UserFacingError extends Error {}

export function element<Kind extends HTMLElement>(id: string): Kind {
  const found = document.getElementById(id);
  if (found === null) throw new RangeError(`the page has no #${id}`);
  return found as Kind;
}

function showStatus(text: string, { refused = false }: { refused?: boolean } = {}): void {
  const status = element('status');
  status.textContent = text;
  status.classList.toggle('refused', refused);
}

/** Disables the buttons while the action runs, then displays the message that it returns. */
export async function runAction(buttons: readonly HTMLButtonElement[], action: () => Promise<string>): Promise<void> {
  const focused = document.activeElement;
  for (const button of buttons) button.disabled = true;
  showStatus(message('working'));
  try {
    showStatus(await action());
  } catch (error) {
    showStatus(error instanceof UserFacingError ? error.message : failureMessage(error), { refused: true });
  } finally {
    for (const button of buttons) button.disabled = false;
    restoreFocus(focused);
  }
}

/**
 * Disabling a button or hiding a form drops keyboard focus. Restores it, or moves it to the status line if the element
 * is hidden.
 */
function restoreFocus(focused: Element | null): void {
  const { activeElement, body } = document;
  if (activeElement !== body && activeElement !== focused) return;
  const isShown = focused instanceof HTMLElement && focused !== body && focused.offsetParent !== null;
  (isShown ? focused : element('status')).focus();
}

/** Runs an action whenever a button is pressed. */
export function onPress(id: string, action: () => Promise<string>): void {
  const button = element<HTMLButtonElement>(id);
  button.addEventListener('click', () => void runAction([button], action));
}

/** Runs an action whenever a form is submitted. */
export function onSubmit(id: string, action: (fields: FormData) => Promise<string>): void {
  const form = element<HTMLFormElement>(id);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const fields = new FormData(form);
    void runAction([...form.querySelectorAll('button')], () => action(fields));
  });
}

/** A field's text. */
export function field(fields: FormData, name: string): string {
  return String(fields.get(name) ?? '');
}

/** Returns the email field as typed, trimmed. @throws UserFacingError if it is invalid */
export function emailAddress(fields: FormData): string {
  const email = field(fields, 'email').trim();
  if (!isEmailAddress(email)) throw new UserFacingError(message('noAddress'));
  return email;
}

/** Returns the new password. @throws UserFacingError if its confirmation differs */
export function newPassword(fields: FormData): string {
  const password = field(fields, 'newPassword');
  if (password !== field(fields, 'again')) throw new UserFacingError(message('passwordsDiffer'));
  return password;
}

/** Switches between the sections of the account page, or of a pairing page. */

import { element } from './form.ts';

/** Sections that consist of a form. */
const FORM_VIEWS = [
  'signing-in',
  'signing-up',
  'second-step',
  'reauthenticating',
  'changing-email',
  'pair-second-step',
  'pair-approve',
  'history-sign-in',
  'history-second-step',
] as const;
type AccountView = 'confirming' | 'consent' | 'totp-setup' | 'saving' | 'signed-in' | 'signed-out';
type PairingView = `pair-${'setup' | 'scan' | 'waiting' | 'ended'}` | `phone-${'status' | 'confirm' | 'number'}`;
type View = (typeof FORM_VIEWS)[number] | AccountView | PairingView | 'history';

/** Shows one section and focuses its first empty field or its heading. */
export function show(view: View): void {
  for (const section of document.querySelectorAll('section')) section.hidden = section.id !== view;
  const fields = [...element(view).querySelectorAll<HTMLInputElement>('form input')];
  const firstEmptyField = FORM_VIEWS.some((id) => id === view) ? fields.find(({ value }) => value === '') : undefined;
  (firstEmptyField ?? element(view).querySelector('h1'))?.focus();
}

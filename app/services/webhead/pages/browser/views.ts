/** Switches between the sections of the account page. */

import { element } from './form.ts';

/** Sections that consist of a form. */
const FORM_VIEWS = ['signing-in', 'signing-up', 'second-step', 'reauthenticating'] as const;
const VIEWS = [...FORM_VIEWS, 'confirming', 'consent', 'totp-setup', 'saving', 'signed-in', 'signed-out'] as const;
type View = (typeof VIEWS)[number];

/** Shows one section and focuses its first empty field or its heading. */
export function show(view: View): void {
  for (const id of VIEWS) element(id).hidden = id !== view;
  const fields = [...element(view).querySelectorAll<HTMLInputElement>('form input')];
  const firstEmptyField = FORM_VIEWS.some((id) => id === view) ? fields.find(({ value }) => value === '') : undefined;
  (firstEmptyField ?? element(view).querySelector('h1'))?.focus();
}

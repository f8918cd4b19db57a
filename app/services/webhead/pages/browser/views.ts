/** Switches between the sections of the account page. */

import { element } from './form.ts';

const VIEWS = ['signing-in', 'signing-up', 'confirming', 'signed-in', 'signed-out'] as const;
type View = (typeof VIEWS)[number];

/** Shows one section and focuses its first empty field or its heading. */
export function show(view: View): void {
  for (const id of VIEWS) element(id).hidden = id !== view;
  const fields = [...element(view).querySelectorAll<HTMLInputElement>('form input')];
  const firstEmptyField = view.startsWith('signing') ? fields.find(({ value }) => value === '') : undefined;
  (firstEmptyField ?? element(view).querySelector('h1'))?.focus();
}

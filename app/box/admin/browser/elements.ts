/** Builds the page's elements. Strings always become text nodes, never markup. */

import { UserFacingError } from '../../../services/webhead/pages/browser/form.ts';

export function create<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const node = document.createElement(tag);
  if (className !== '') node.className = className;
  node.append(...children);
  return node;
}

export function createButton(label: string, className: string, onClick: () => void): HTMLButtonElement {
  const button = create('button', className, label);
  button.type = 'button';
  // A new button can appear under the pointer during a double click, and confirm a deletion or allow another user.
  button.addEventListener('click', ({ detail }) => detail <= 1 && onClick());
  return button;
}

export function createWarning(text: string | undefined): readonly HTMLElement[] {
  return text === undefined ? [] : [create('p', 'warning', text)];
}

/** A bar beside its text. Screen readers get only the text. */
export function createUsage(text: string, used: number, total: number): HTMLElement {
  const meter = create('meter', '');
  Object.assign(meter, {
    max: total,
    value: used,
    low: 0.75 * total,
    high: 0.9 * total,
    optimum: 0,
    ariaHidden: 'true',
  });
  return create('span', 'usage', meter, create('span', '', text));
}

/** @returns the message for the status line */
export async function copy(text: string): Promise<string> {
  await navigator.clipboard.writeText(text).catch(() => {
    throw new UserFacingError('The browser did not allow that. Select the text, and copy it yourself.');
  });
  return 'Copied.';
}

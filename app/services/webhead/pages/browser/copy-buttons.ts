/** Shows the buttons that copy the server's URL, where the browser has a clipboard. */

import { runAction, UserFacingError } from './form.ts';
import { message } from './messages.ts';

export function showCopyButtons(): void {
  // Pages on plain http have none. A tap still selects the whole URL.
  if (!('clipboard' in navigator)) return;
  for (const button of document.querySelectorAll<HTMLButtonElement>('button[data-copy]')) {
    const copy = async () => {
      await navigator.clipboard.writeText(button.dataset['copy'] ?? '').catch(() => {
        throw new UserFacingError(message('copyRefused'));
      });
      return message('copied');
    };
    button.addEventListener('click', () => void runAction([button], copy));
    button.hidden = false;
  }
}

/** Browser entry point for the password history page. It is a separate bundle, so that a sign-in does not load it. */

import { startPage } from '../start-page.ts';
import { createHistoryPage } from './page.ts';
import { signInForPasswordHistory } from './sign-in.ts';

startPage((client) => {
  const signIn = (): void => void signInForPasswordHistory(client).then(open);
  const open = createHistoryPage(signIn);
  signIn();
});

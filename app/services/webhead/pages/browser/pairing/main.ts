/** Browser entry point for the two pairing pages. It is a separate bundle, so that a sign-in does not load it. */

import { runAccountPage } from '../account.ts';
import { showCopyButtons } from '../copy-buttons.ts';
import { startPage } from '../start-page.ts';
import { runComputerPage } from './computer.ts';
import { findScan, runPhonePage } from './phone.ts';

startPage((client) => {
  showCopyButtons();
  const query = new URLSearchParams(location.search);
  if (document.body.dataset['page'] === 'pair-computer') return runComputerPage(client, query);
  // The server does not see the URL's fragment, so it cannot tell a scanned code from a sign-in.
  const scan = findScan(query);
  return scan === undefined ? runAccountPage(client, query) : runPhonePage(client, query, scan);
});

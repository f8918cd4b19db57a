/** Tests that the guides give the same advice about saved passwords as the commands. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { PASSWORD_ADVICE } from '../../app/platform/firefox/password-advice.ts';

test.each(['self-hosting/backups.md', 'operations/lost-storage-node.md', 'runbook.md'])(
  '%s quotes the advice',
  (page) => {
    expect(readFileSync(`docs/${page}`, 'utf8').replaceAll('\n> ', ' ')).toContain(PASSWORD_ADVICE);
  },
);

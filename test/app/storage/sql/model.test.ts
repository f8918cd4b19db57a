/** Runs the model-based test on SQLite. */

import { test } from '@jest/globals';
import { expectMatchesModel } from '../model-walk.ts';
import { openEmbedded, temporaryFile } from './temporary.ts';

const RUNS = 100;

test('the SQLite store matches the reference model', async () => {
  const temporary = await temporaryFile();
  const store = openEmbedded(temporary.file);
  try {
    await expectMatchesModel(() => store, { runs: RUNS });
  } finally {
    await store.close();
    await temporary.remove();
  }
});

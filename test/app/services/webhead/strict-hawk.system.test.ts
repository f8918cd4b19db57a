/** Tests the webhead's own warning about strict Hawk, which is the only one that a cluster logs. */

import { expect, test } from '@jest/globals';
import { startBox } from '../../../../tools/rigs/box.ts';

test('a webhead with strict Hawk starts, and only one of its processes warns that it locks out Firefox', async () => {
  const box = await startBox({ parameters: ['--hawk-skew', '60', '--processes', '2'] });
  try {
    const lines = box.logs().split('\n');
    expect(lines.filter((line) => line.includes('WEBHEAD_HAWK_SKEW_SECONDS'))).toEqual([
      expect.stringContaining('locks out current Firefox on desktops and phones'),
    ]);
  } finally {
    await box.stop();
  }
}, 90_000);

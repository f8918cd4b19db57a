/** Tests the `npm run release` command line. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { hashReleaseInputs } from '../../../cli/release/inputs.ts';

const run = promisify(execFile);
const TEST_TIMEOUT_MS = 180_000;
const release = (...parameters: string[]) => run(process.execPath, ['cli/picl-idp.ts', 'release', ...parameters]);

test(
  'builds the release into dist/ and prints its folder, id, hash and size as text or JSON',
  async () => {
    const result = JSON.parse((await release('--json')).stdout);
    const contentHash = hashReleaseInputs(process.cwd());
    const id = contentHash.slice(0, 12);
    const folder = join(process.cwd(), 'dist', `release-${id}`);
    expect(result).toEqual({ folder, id, contentHash, bytes: expect.any(Number) });
    expect(result.bytes).toBeGreaterThan(readFileSync(join(folder, 'webhead.js')).length);
    const { stdout } = await release();
    expect(stdout).toBe(`dist/release-${id}\nid ${id}\nhash ${contentHash}\n${(result.bytes / 1e6).toFixed(1)} MB\n`);
  },
  TEST_TIMEOUT_MS,
);

test.each([
  [['--jsno'], "error: unknown option '--jsno'"],
  [['everything'], 'error: too many arguments'],
])('rejects %p with a usage hint', async (parameters, message) => {
  const refused = release(...parameters);
  await expect(refused).rejects.toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
  await expect(refused).rejects.toMatchObject({ stderr: expect.stringContaining('picl-idp release --help') });
});

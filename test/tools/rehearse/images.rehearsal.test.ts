/**
 * Builds root file systems from minimal Image Builder documents. It shares the rehearsal's cache, so Debian is
 * downloaded only once.
 */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { prepareImages } from '../../../tools/rehearse/images/images.ts';
import { bash, type Document, imageStack } from './support/image-stack.ts';

const FOLDER = '.cache/rehearsal/images';
const FIRST_TIMEOUT_MS = 600_000;
const PARAMETER = '/imagebuilder/picl-idp/test/image/tiny/0123';
const RELEASE = 'b'.repeat(64);
/** Unique per run, so that the images are not served from the cache. */
const MARK = String(Date.now());

let assembly: string;
beforeAll(() => {
  assembly = mkdtempSync(join(tmpdir(), 'picl-idp-images-'));
  mkdirSync(join(assembly, `asset.${RELEASE}`));
  writeFileSync(join(assembly, `asset.${RELEASE}`, 'release.json'), MARK);
});
afterAll(() => rmSync(assembly, { recursive: true }));

const release: Document = {
  name: 'release',
  phase: 'build',
  steps: [
    { action: 'S3Download', inputs: [{ source: `s3://bucket/${RELEASE}.zip`, destination: '/tmp/release.zip' }] },
    { action: 'ExecuteBash', inputs: { commands: [`mv /tmp/release /opt/release # ${MARK}`] } },
  ],
};
const isRunning = bash('check', `systemctl is-active dbus.service && grep ${MARK} /opt/release/release.json`, 'test');

async function prepare(...documents: readonly Document[]) {
  const lines: string[] = [];
  const options = { assembly, folder: FOLDER, onProgress: (line: string) => lines.push(line) };
  const images = await prepareImages([imageStack('us-east-1', PARAMETER, documents)], options);
  return { lines, root: images.get(PARAMETER) ?? '' };
}
const textOf = (root: string, file: string) => readFileSync(join(root, file), 'utf8');

test(
  'builds an image from its documents, removes the host settings and caches the result',
  async () => {
    const documents = [bash('base', 'echo made >/etc/base'), release, isRunning];
    const made = await prepare(...documents);
    expect(made.lines.slice(-2)).toEqual(['tiny image: release', 'tiny image: check']);
    expect(textOf(made.root, 'etc/base')).toBe('made\n');
    expect(textOf(made.root, 'opt/release/release.json')).toBe(MARK);
    expect(readdirSync(join(made.root, 'usr/local/share/ca-certificates'))).toEqual([]);
    expect(textOf(made.root, 'etc/resolv.conf')).toBe('');
    expect(existsSync(join(made.root, 'rehearsal-test'))).toBe(false);
    expect(await prepare(...documents)).toEqual({ lines: [], root: made.root });
  },
  FIRST_TIMEOUT_MS,
);

test(
  'a failed build or test step reports its last output and leaves no partial image',
  async () => {
    const failing = `echo last words ${MARK}; exit 7`;
    const log = (name: string) => join(process.cwd(), FOLDER, `logs/tiny-image-${name}.log`);
    await expect(prepare(release, bash('broken', failing))).rejects.toThrow(
      `tiny image: broken failed (exit code 7). Last lines of ${log('broken')}:\nlast words ${MARK}`,
    );
    await expect(prepare(release, bash('check', failing, 'test'))).rejects.toThrow(
      `tiny image: check failed (exit code 7). Last lines of ${log('check')}:\nlast words ${MARK}`,
    );
    expect(readdirSync(FOLDER).filter((name) => name.startsWith('aside-'))).toEqual([]);
  },
  FIRST_TIMEOUT_MS,
);

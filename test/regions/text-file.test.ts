/** Tests the encodings of the files in regions/ that people type. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { readAccepted } from '../../cli/guard/accepted.ts';
import { readImageComponents } from '../../regions/image-components.ts';
import { readImagePatch } from '../../regions/image-patch.ts';
import { readImagesFile } from '../../regions/releases.ts';
import { tempDir } from '../support/temp-dir.ts';
import { errorsAfter } from './changed-environments.ts';

const ARN = 'arn:aws:imagebuilder:eu-west-1:third-party:component/agent/7.2.0/1';
const json = (value: unknown) => JSON.stringify(value, null, 2);

describe.each([
  ['image-components.json', json([{ arns: [ARN] }]), readImageComponents],
  ['image-patch.json', json({ requestedAt: '2027-01-31T12:00:00Z' }), readImagePatch],
  ['recorded-images.json', json({ service: [], ring: [] }), readImagesFile],
  ['accepted-changes.txt', 'accept a/B\naccept c/D # why\n', (root: string) => readAccepted('HEAD', root)],
])('%s', (name, text, reader) => {
  function read(content: string | Buffer) {
    const root = tempDir();
    mkdirSync(join(root, 'regions'));
    writeFileSync(join(root, 'regions', name), content);
    return reader(root);
  }

  test('may have a byte-order mark and CRLF', () =>
    expect(read(`\uFEFF${text.replaceAll('\n', '\r\n')}`)).toEqual(read(text)));

  test.each([
    ['UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['Latin-1', Buffer.from(text.replace('\n', '\nü'), 'latin1')],
  ])('is refused in %s', (_encoding, bytes) =>
    expect(() => read(bytes)).toThrow(`regions/${name}: wrong encoding: save the file as UTF-8`),
  );
});

test('one value for a list gets one error', () =>
  expect(errorsAfter({ 'dev.security': { managedPolicies: 'arn:aws:iam::aws:policy/Agent' } })).toEqual([
    'dev.security.managedPolicies: got "arn:aws:iam::aws:policy/Agent", must be a list of at most 8 policies, in square brackets',
  ]));

/** Tests how instance names on the command line are resolved. */

import { expect, test } from '@jest/globals';
import { resolveInstanceName } from '../../../tools/rehearse/instances/instance-name.ts';

const NAMES = ['webhead-1.us-west-2', 'webhead-1.us-east-1', 'mail-sink-1.us-east-1', 'ring-2', 'ring-21'];

test.each([
  ['webhead-1.us-east-1', 'webhead-1.us-east-1'],
  ['mail-sink-1', 'mail-sink-1.us-east-1'],
  ['ring-2', 'ring-2'],
])('resolves %s to %s', (wanted, name) => {
  expect(resolveInstanceName(NAMES, wanted)).toBe(name);
});

test('rejects an ambiguous name and lists the matches', () => {
  expect(() => resolveInstanceName(NAMES, 'webhead-1')).toThrow(
    'instance: got webhead-1, allowed: webhead-1.us-east-1, webhead-1.us-west-2',
  );
});

test('rejects an unknown name and lists all instances', () => {
  expect(() => resolveInstanceName(NAMES, 'ring')).toThrow(
    /^instance: got ring, allowed: mail-sink-1.us-east-1, ring-2, ring-21, /,
  );
});

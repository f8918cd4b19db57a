/** Tests the comparison of declared and actual resource properties. */

import { expect, test } from '@jest/globals';
import { findDifferences } from '../../../tools/trial/compare.ts';

test('ignores IDs, defaults, list order and the case of property names', () => {
  const declared = {
    Size: '10',
    Tags: [
      { Key: 'a', Value: '1' },
      { Key: 'b', Value: '2' },
    ],
    RetentionInDays: 30,
  };
  const actual = {
    VolumeId: 'vol-1',
    Size: 10,
    Tags: [
      { Key: 'b', Value: '2' },
      { Key: 'aws:x', Value: 'y' },
      { Key: 'a', Value: '1' },
    ],
    retentionInDays: 30,
  };
  expect(findDifferences(declared, actual)).toEqual([]);
});

test('treats a JSON string and the equivalent object as equal', () =>
  expect(
    findDifferences(
      { Policy: { Version: '2012-10-17', Statement: [] } },
      { Policy: '{"Statement":[],"Version":"2012-10-17"}' },
    ),
  ).toEqual([]));

test('reports a changed value with its path', () =>
  expect(
    findDifferences({ Ebs: { VolumeSize: 8, Encrypted: true } }, { Ebs: { VolumeSize: 12, Encrypted: true } }),
  ).toEqual([{ path: 'Ebs.VolumeSize', declared: 8, actual: 12 }]));

test('reports the missing items of a list', () =>
  expect(findDifferences({ SubnetIds: ['subnet-1', 'subnet-2'] }, { SubnetIds: ['subnet-1'] })).toEqual([
    { path: 'SubnetIds', declared: ['subnet-2'], actual: ['subnet-1'] },
  ]));

test('reports a missing resource with an empty path', () =>
  expect(findDifferences({ Size: 10 }, undefined)).toEqual([{ path: '', declared: { Size: 10 }, actual: undefined }]));

test('compares a write-only property only if it is returned', () => {
  const writeOnly = ['Description'];
  expect(findDifferences({ Rule: { Description: 'a' } }, { Rule: {} }, writeOnly)).toEqual([]);
  expect(findDifferences({ Rule: { Description: 'a' } }, { Rule: { Description: 'b' } }, writeOnly)).toHaveLength(1);
});

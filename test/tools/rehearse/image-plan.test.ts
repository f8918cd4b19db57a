/** Tests how Image Builder recipes are parsed into build plans. */

import { expect, test } from '@jest/globals';
import { findCustomCas } from '../../../tools/rehearse/images/host-settings.ts';
import { chainHashes, readImagePlans } from '../../../tools/rehearse/images/image-plan.ts';
import { bash, type Document, imageStack } from './support/image-stack.ts';

const PARAMETER = '/imagebuilder/picl-idp/test/image/service/0123';
const ASSET = 'a'.repeat(64);
const release = (url: string): Document => ({
  name: 'release',
  phase: 'build',
  steps: [
    { action: 'S3Download', inputs: [{ source: '{{ Url }}', destination: '/tmp/release.zip' }] },
    { action: 'ExecuteBash', inputs: { commands: ['unzip /tmp/release.zip'] } },
  ],
  parameters: { Url: url },
});
const stepsOf = (...documents: readonly Document[]) =>
  readImagePlans([imageStack('us-east-1', PARAMETER, documents)])[0]?.steps;

test('reads documents in recipe order and substitutes their parameters', () =>
  expect(stepsOf(bash('base', 'true'), release(`s3://bucket/${ASSET}.zip`), bash('check', 'false', 'test'))).toEqual([
    { name: 'base', phase: 'build', actions: [{ action: 'ExecuteBash', script: 'true', secondsMax: 7200 }] },
    {
      name: 'release',
      phase: 'build',
      actions: [
        { action: 'S3Download', asset: ASSET, destination: '/tmp/release.zip' },
        { action: 'ExecuteBash', script: 'unzip /tmp/release.zip', secondsMax: 7200 },
      ],
    },
    { name: 'check', phase: 'test', actions: [{ action: 'ExecuteBash', script: 'false', secondsMax: 7200 }] },
  ]));

test('merges identical images of two regions into one plan', () => {
  const stacks = ['us-east-1', 'us-west-2'].map((region) => imageStack(region, PARAMETER, [bash('base', 'true')]));
  expect(readImagePlans(stacks)).toMatchObject([{ kind: 'service', parameters: [PARAMETER] }]);
});

test('ignores the bucket name of a release asset', () =>
  expect(stepsOf(release(`s3://here/${ASSET}.zip`))).toEqual(stepsOf(release(`s3://there/${ASSET}.zip`))));

test('rejects an unsupported action by name', () => {
  const reboot = { name: 'base', phase: 'build', steps: [{ action: 'Reboot', inputs: {} }] };
  expect(() => stepsOf(reboot)).toThrow('action of picl-idp-base: got Reboot, allowed: ExecuteBash, S3Download');
});

test.each([
  ['a phase', () => stepsOf(bash('base', 'true', 'deploy')), 'got deploy, allowed: build, validate, test'],
  ['a download', () => stepsOf(release('s3://bucket/other.zip')), 'got s3://bucket/other.zip, expected an asset'],
  ['a parameter', () => stepsOf({ ...release(''), parameters: {} }), '{{ Url }}: the recipe gives no such parameter'],
])('rejects %s that is unknown, and names it', (_, read, message) => expect(read).toThrow(message));

test('changing a step changes its hash and all later hashes, but no earlier ones', () => {
  const of = (second: string) =>
    chainHashes('base', stepsOf(bash('one', 'true'), bash('two', second), bash('three', 'true')) ?? []);
  const before = of('true');
  const after = of('false');
  expect(before.map((hash, index) => hash === after[index])).toEqual([true, false, false]);
  expect(new Set(before).size).toBe(3);
});

test("returns the host's custom CA certificates without duplicates", () => {
  const certificate = (text: string) => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;
  const shipped = certificate('AAAA');
  const added = certificate('BBBB');
  expect(findCustomCas([shipped + added, added.replaceAll('\n', '\r\n')], [shipped])).toEqual([added]);
});

/** Tests which environments are too old for a deploy. `account-picture.system.test.ts` runs the command on some. */

import { expect, test } from '@jest/globals';
import type { AccountState } from '../../../cli/deploy/account-state.ts';
import type { Context, Services } from '../../../cli/deploy/context.ts';
import { checkNodeVersions, checkRollbackVersion, checkRunningVersion } from '../../../cli/deploy/old-versions.ts';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const deployed = stacksOf(sharedStacks(), 'prod');
const edited = (from: RegExp, to: string): AssembledStack[] =>
  JSON.parse(JSON.stringify(deployed).replaceAll(from, to));
const OTHER_IMAGES = edited(/"ami-\w+"/g, '"ami-0123456789abcdef0"');
const OTHER_SETTINGS = edited(/WEBHEAD_/g, 'WEBHEAD_X');

const release = (version: string | undefined, stacks = deployed) => ({ version, schema: {}, stacks });
const stateWith = (value: object, stacks = deployed) =>
  ({ deployed: stacks, record: { value } }) as unknown as AccountState;

test.each([
  ['the last deploy', { current: release('0.9.0') }],
  ['the last deploy, with other settings since', { current: release('0.9.0', OTHER_SETTINGS) }],
  ['a return to it by hand', { current: release('0.10.0', OTHER_IMAGES), previous: release('0.9.0') }],
  [
    'the target of the automatic rollback',
    { rollout: { from: release('0.9.0', OTHER_IMAGES), sources: { version: '0.10.0' } } },
  ],
  ['an unfinished deploy', { current: release('0.10.0'), rollout: { sources: { version: '0.9.0' } } }],
])('an old version is refused as %s', (_, record) => {
  expect(() => checkRunningVersion(stateWith(record))).toThrow(
    'the environment runs version 0.9.0. First upgrade it to 0.10.0 (commit fb0b2c97)',
  );
});

test('a record that has a commit and no version is refused', () => {
  const current = { ...release(undefined), commit: 'a'.repeat(40) };
  expect(() => checkRunningVersion(stateWith({ current }))).toThrow('runs a version before 0.10.0');
});

test('the oldest version passes after an older one, and so does an empty account', () => {
  const record = { current: release('0.10.0'), previous: release('0.9.0', OTHER_IMAGES) };
  expect(checkRunningVersion(stateWith(record))).toEqual([]);
  expect(checkRunningVersion(stateWith({}, []))).toEqual([]);
});

test.each([
  ['no record', {}],
  ['a plain `cdk deploy` since the record', { current: release('0.9.0', OTHER_IMAGES) }],
  ['a rollback to an unrecorded release', { current: release(undefined) }],
])('%s causes only a warning', (_, record) => {
  expect(checkRunningVersion(stateWith(record))).toEqual([expect.stringMatching(/^No deploy record.*fb0b2c97/)]);
});

test('a rollback is refused only if its target is known to be old', () => {
  expect(() => checkRollbackVersion({ version: '0.9.0' })).toThrow('roll back with 0.10.0 (commit fb0b2c97)');
  for (const target of [{ version: '0.10.0' }, { version: '1.0.0' }, {}]) checkRollbackVersion(target);
});

function checkNodes(versions: Readonly<Record<string, string | Error | undefined>>) {
  const readNodeVersion: Services['readNodeVersion'] = async (_, { name, dataCentre }) => {
    const node = `${name} in ${dataCentre}`;
    const version = node in versions ? versions[node] : '0.10.0';
    if (version instanceof Error) throw version;
    return version;
  };
  const context = { environment: { name: 'prod' }, services: { readNodeVersion } } as unknown as Context;
  return checkNodeVersions(context, stateWith({}));
}

test('old Cassandra nodes are refused by name', async () => {
  await expect(checkNodes({ 'ring-2 in us-east-1': '0.9.0', 'ring-5 in us-west-2': undefined })).rejects.toThrow(
    /before 0.10.0: ring-2, ring-5\. With 0.10.0 \(commit fb0b2c97\).* npx picl-idp ring roll prod/,
  );
});

test('a Cassandra node that does not respond causes only a warning', async () => {
  expect(await checkNodes({})).toEqual([]);
  expect(await checkNodes({ 'ring-1 in us-east-1': new Error('it has no instance yet') })).toEqual([
    'The version of the Cassandra node ring-1 is unknown: it has no instance yet.',
  ]);
});

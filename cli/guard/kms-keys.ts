/** `picl-idp guard` rules that keep KMS keys enabled. */

import { asArray, asObject, keyOf, type Properties } from '../topology/assembly.ts';
import { type BeforeAfter, pairResources } from './before-after.ts';
import type { Refusal } from './refusal.ts';

const KEY_TYPES = ['AWS::KMS::Key', 'AWS::KMS::ReplicaKey'];
const DISABLING_ACTIONS = ['kms:DisableKey', 'kms:ScheduleKeyDeletion'];

export function findKeyRefusals(stackSets: BeforeAfter): readonly Refusal[] {
  return KEY_TYPES.flatMap((type) => pairResources(stackSets, type)).flatMap((pair): Refusal[] => {
    const what = describeChange(pair.old, pair.now);
    if (what === undefined) return [];
    const why = 'Nothing can be decrypted with a disabled key, and an Aurora global database never recovers from one.';
    const way = ['Leave the key as it is, unless no data and no backup needs it any more.'];
    return [{ resource: keyOf(pair), what, why, way, isBreaking: true }];
  });
}

function describeChange(old: Properties, now: Properties): string | undefined {
  const isDisabled = ({ Enabled: enabled }: Properties) => String(enabled) === 'false';
  if (isDisabled(now) && !isDisabled(old)) return 'is disabled';
  const allowedNow = DISABLING_ACTIONS.filter((action) => deniesToAll(old, action) && !deniesToAll(now, action));
  return allowedNow.length === 0 ? undefined : `no longer denies ${allowedNow.join(' and ')}`;
}

function deniesToAll({ KeyPolicy: policy }: Properties, action: string): boolean {
  return asArray(asObject(policy)['Statement'])
    .map(asObject)
    .some(
      ({ Effect, Principal, Action, Condition }) =>
        Effect === 'Deny' && Principal === '*' && Condition === undefined && [Action].flat().includes(action),
    );
}

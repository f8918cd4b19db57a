/**
 * Validation rules for the certificate signing keys in KMS. Each `check` returns its violations, and `at` is a value's
 * path for error messages.
 */

import { type Candidates, type Rule, repeated, type TwoRegionsLocation, twoRegionsLocations } from './rule.ts';

export const KEY_RULES: readonly Rule[] = [
  {
    id: 'idp-keys-once',
    rule: 'a signing key must not be listed twice',
    check: (candidates) =>
      kmsKeyLocations(candidates).flatMap(({ at, keys, published }) => [
        ...repeated(keys, (key) => key).map((got) => ({ path: `${at}.keys`, got })),
        ...repeated(published, (key) => key).map((got) => ({ path: `${at}.published`, got })),
      ]),
  },
  {
    id: 'idp-keys-published',
    rule: 'a published key must also be listed in keys',
    check: (candidates) =>
      kmsKeyLocations(candidates).flatMap(({ at, keys, published }) =>
        published
          .filter((key) => !keys.includes(key))
          .map((got) => ({ path: `${at}.published`, got, allowed: keys.join(', ') })),
      ),
  },
];

type KeysLocation = { readonly at: string } & NonNullable<TwoRegionsLocation['twoRegions']['idpKeysInKms']>;

/** Returns every `idpKeysInKms` value, with a path such as `prod.shape.twoRegions.idpKeysInKms`. */
function kmsKeyLocations(candidates: Candidates): readonly KeysLocation[] {
  return twoRegionsLocations(candidates).flatMap(({ at, twoRegions: { idpKeysInKms } }) =>
    idpKeysInKms === undefined ? [] : [{ at: `${at}.idpKeysInKms`, ...idpKeysInKms }],
  );
}

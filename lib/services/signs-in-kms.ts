/** IAM statements for signing certificates with KMS keys. */

import { idpKeysInKms } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { idpKeyAlias } from '../model/names.ts';
import { allowed, type PolicyStatement } from '../model/policy.ts';

/**
 * Grants access to all configured keys, including inactive ones, because old instances use their key until they are
 * replaced. A new alias can take five minutes to affect authorization (not verified on AWS).
 */
export function signsInKms(environment: Environment, region: Region): readonly PolicyStatement[] {
  const aliases = idpKeysInKms(environment).map((name) => idpKeyAlias(environment, name));
  if (aliases.length === 0) return [];
  const keys = [anyKeyArn(environment, region)];
  const hasKeyAlias = { 'ForAnyValue:StringEquals': { 'kms:ResourceAliases': aliases } };
  return [
    allowed(['kms:GetPublicKey'], keys, hasKeyAlias),
    allowed(['kms:Sign'], keys, {
      ...hasKeyAlias,
      StringEquals: { 'kms:SigningAlgorithm': 'RSASSA_PKCS1_V1_5_SHA_256', 'kms:MessageType': 'DIGEST' },
    }),
  ];
}

/** The accepted cdk-nag findings for `signsInKms`. */
export function findingsOfSigning(environment: Environment, region: Region): Readonly<Record<string, string>> {
  if (idpKeysInKms(environment).length === 0) return {};
  return {
    [`AwsSolutions-IAM5[Resource::${anyKeyArn(environment, region)}]`]:
      'AWS generates the key ID, so a condition restricts access by alias.',
  };
}

/** Only multi-Region key IDs start with `mrk-`. */
function anyKeyArn({ account }: Environment, { name }: Region): string {
  return `arn:aws:kms:${name}:${account}:key/mrk-*`;
}

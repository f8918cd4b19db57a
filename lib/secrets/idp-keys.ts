/**
 * The identity provider's (IdP) KMS keys, with which the keysigner service signs certificates. They exist only in
 * environments that set `idpKeysInKms`.
 */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import { CfnAlias, CfnKey, CfnReplicaKey } from 'aws-cdk-lib/aws-kms';
import { Construct } from 'constructs';
import { idpKeysInKms } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { idpKeyAlias, pascal } from '../model/names.ts';
import { delegateToIam, policy } from '../model/policy.ts';
import { keyDeletionDays, retainWith } from '../retention.ts';

export interface IdpKeysProps {
  readonly environment: Environment;
}

/**
 * The certificate signing keys in the primary region. They cannot be exported, and keysigners are the only instances
 * that can sign.
 * Resources: a multi-Region RSA-2048 key and an alias per configured key. Keys are retained if `keepsData` is set.
 * Failure behavior: each region signs with its local copy, even if the other region is down. During a KMS outage no
 * certificates are issued, and existing ones stay valid. Deleting a key invalidates all certificates that it signed.
 *
 * KMS does not rotate asymmetric keys. To rotate one, edit `idpKeysInKms` and deploy each step to both regions:
 * 1. Add the new key to `keys` and to the end of `published`, so that relying services can fetch it.
 * 2. A day later, move it to the front of `published` to sign with it. Keep the old key published, because its
 *    certificates are valid for another day.
 * 3. Two days later, remove the old key from `published`. Remove it from `keys` once no rollback is needed.
 *    With `keepsData`, the key stays in the account until you schedule its deletion.
 */
export class IdpKeys extends Construct {
  private readonly arns = new Map<string, string>();

  constructor(scope: Construct, id: string, { environment }: IdpKeysProps) {
    super(scope, id);
    for (const name of idpKeysInKms(environment)) {
      const key = new CfnKey(this, pascal(name), {
        description: descriptionOf(environment, name),
        keySpec: 'RSA_2048',
        keyUsage: 'SIGN_VERIFY',
        multiRegion: true,
        pendingWindowInDays: keyDeletionDays(environment),
        keyPolicy: policy([delegateToIam(environment)]),
      });
      retainWith(environment, key);
      addAlias(this, { environment, name, keyId: key.attrKeyId });
      this.arns.set(name, key.attrArn);
    }
  }

  /** @throws RangeError if the environment has no such key. */
  arnOf(name: string): string {
    const arn = this.arns.get(name);
    if (arn === undefined) throw new RangeError(`key ${name}: got none, allowed: ${[...this.arns.keys()].join(', ')}`);
    return arn;
  }
}

export interface IdpKeyReplicasProps extends IdpKeysProps {
  /** The keys of the primary region. */
  readonly keys: IdpKeys;
}

/**
 * Replicas of the signing keys in another serving region. The primary key's ARN is read from its stack at deploy time.
 * Resources: a replica key and an alias per key. Replicas are retained if `keepsData` is set.
 * Failure behavior: while the primary region is down, replicas can sign, but the set of keys cannot change.
 */
export class IdpKeyReplicas extends Construct {
  constructor(scope: Construct, id: string, { environment, keys }: IdpKeyReplicasProps) {
    super(scope, id);
    for (const name of idpKeysInKms(environment)) {
      const replica = new CfnReplicaKey(this, pascal(name), {
        description: descriptionOf(environment, name),
        primaryKeyArn: Stack.consumeReference(keys.arnOf(name), ReferenceStrength.WEAK),
        pendingWindowInDays: keyDeletionDays(environment),
        keyPolicy: policy([delegateToIam(environment)]),
      });
      retainWith(environment, replica);
      addAlias(this, { environment, name, keyId: replica.attrKeyId });
    }
  }
}

function descriptionOf({ name: environment }: Environment, name: string): string {
  return `certificates of ${environment}: ${name}`;
}

interface AliasOptions {
  readonly environment: Environment;
  readonly name: string;
  readonly keyId: string;
}

function addAlias(scope: Construct, { environment, name, keyId }: AliasOptions): void {
  new CfnAlias(scope, `${pascal(name)}Alias`, { aliasName: idpKeyAlias(environment, name), targetKeyId: keyId });
}

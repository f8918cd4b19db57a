/**
 * The settings and IAM permissions of the keysigner cluster. Keysigners sign certificates and access tokens. They can
 * access only their secrets and, if configured, KMS.
 */

import { readKeysignerConfig } from '../../app/services/keysigner/config.ts';
import { idpKeysInKms, twoRegionsOf } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import type { ClusterPlan } from '../cluster/cluster.ts';
import { checkedSettings } from '../instance/user-data.ts';
import { accountsUrl, idpKeyAlias, internalName, type SecretName, secretReference } from '../model/names.ts';
import { listenSettings } from './instance-settings.ts';
import { readsSecrets } from './reads-secrets.ts';
import { signsInKms } from './signs-in-kms.ts';

/** @throws ConfigError that lists every invalid keysigner setting. */
export function keysignerPlan(environment: Environment, region: Region): ClusterPlan {
  const hostName = internalName(environment, 'keysigner');
  const settings = checkedSettings(readKeysignerConfig, {
    ...listenSettings('KEYSIGNER'),
    KEYSIGNER_URL: `https://${hostName}`,
    KEYSIGNER_DOMAIN: environment.accountsName,
    KEYSIGNER_ISSUER: accountsUrl(environment),
    ...keySettings(environment, region),
    KEYSIGNER_TOKEN_KEY_SET_SECRET: secretReference(environment, 'token-key-set'),
    KEYSIGNER_WEBHEAD_SECRET: secretReference(environment, 'webhead-keysigner'),
  });
  const inKms = idpKeysInKms(environment).length > 0;
  const secrets: readonly SecretName[] = [
    ...(inKms ? [] : (['idp-key-set'] as const)),
    'token-key-set',
    'webhead-keysigner',
  ];
  return {
    role: 'keysigner',
    subnets: 'keysigner',
    settings,
    statements: [readsSecrets(environment, region, secrets), ...signsInKms(environment, region)],
    // Operators may not open SSM sessions, because a session would expose the signing key.
    sessions: false,
    exposure: 'internal',
    domainNames: [hostName],
    scalesWithLoad: false,
  };
}

/** The settings that locate the certificate signing key, in Secrets Manager or KMS. */
function keySettings(environment: Environment, region: Region): Record<string, string> {
  const { idpKeysInKms: kms } = twoRegionsOf(environment);
  if (kms === undefined) return { KEYSIGNER_KEY_SET_SECRET: secretReference(environment, 'idp-key-set') };
  return {
    KEYSIGNER_BACKEND: 'kms',
    KEYSIGNER_KMS_KEY_IDS: kms.published.map((key) => idpKeyAlias(environment, key)).join(','),
    KEYSIGNER_KMS_REGION: region.name,
  };
}

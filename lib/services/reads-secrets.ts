/** The IAM statement that grants read access to named secrets. */

import type { Environment, Region } from '../../regions/schema.ts';
import { type SecretName, secretArn } from '../model/names.ts';
import { allowed, type PolicyStatement } from '../model/policy.ts';

export function readsSecrets(
  environment: Environment,
  region: Pick<Region, 'name'>,
  secrets: readonly SecretName[],
): PolicyStatement {
  return allowed(
    ['secretsmanager:GetSecretValue'],
    secrets.map((secret) => secretArn(environment, region, secret)),
  );
}

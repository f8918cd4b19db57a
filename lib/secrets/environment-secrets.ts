/**
 * Creates an environment's secrets without values. `picl-idp keys init` generates the values; templates never contain
 * them.
 */

import { DefaultStackSynthesizer, Stack } from 'aws-cdk-lib';
import { CfnResourcePolicy, CfnSecret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { keyValues } from '../key-values.ts';
import { NODE_TAG, type SecretName, secretName } from '../model/names.ts';
import { type SecretDeclaration, secretDeclarations } from '../model/secret-declarations.ts';
import { secretPolicy } from '../model/secret-policy.ts';
import { retainWith } from '../retention.ts';

export interface EnvironmentSecretsProps {
  readonly environment: Environment;
}

/**
 * The secrets of a `twoRegions` environment, created in the primary region and replicated to the others.
 * Resources: an empty secret per declaration, retained if `keepsData` is set; with `security.roles`, a resource policy for each.
 * Failure behavior: each region reads its local replica. While the primary region is down, secrets can be read but not
 * changed.
 */
export class EnvironmentSecrets extends Construct {
  private readonly arns = new Map<SecretName, string>();

  constructor(scope: Construct, id: string, { environment }: EnvironmentSecretsProps) {
    super(scope, id);
    for (const declaration of secretDeclarations(environment)) this.declareSecret(environment, declaration);
  }

  /** @throws RangeError if the environment does not declare the secret. */
  arnOf(name: SecretName): string {
    const arn = this.arns.get(name);
    if (arn === undefined) throw new RangeError(`the secret ${name} is not declared`);
    return arn;
  }

  private declareSecret(environment: Environment, declaration: SecretDeclaration): void {
    const { id, name, kind, description, ringNode, replicaRegions } = declaration;
    // Not verified on AWS: that a secret without a value can have replicas. A placeholder value would overwrite the
    // deployed secrets.
    const secret = new CfnSecret(this, id, {
      name: secretName(environment, name),
      description,
      ...(replicaRegions.length === 0 ? {} : { replicaRegions: replicaRegions.map((region) => ({ region })) }),
      tags: keyValues({
        'picl-idp:secret': kind,
        ...(ringNode && { [NODE_TAG]: ringNode.name, 'picl-idp:address': ringNode.address }),
      }),
    });
    acknowledge(secret, {
      'AwsSolutions-SMG4':
        'Operator commands rotate secrets with two values valid at once. Scheduled rotation would need a Lambda function.',
    });
    retainWith(environment, secret);
    this.arns.set(name, secret.ref);
    const qualifier = Stack.of(this).synthesizer.bootstrapQualifier ?? DefaultStackSynthesizer.DEFAULT_QUALIFIER;
    const resourcePolicy = secretPolicy(environment, declaration, qualifier);
    if (resourcePolicy !== undefined)
      new CfnResourcePolicy(this, `${id}Policy`, { secretId: secret.ref, resourcePolicy, blockPublicPolicy: true });
  }
}

/** The stack with an environment's secrets and KMS signing keys, in the primary region. */

import type { Construct } from 'constructs';
import { EnvironmentSecrets } from '../secrets/environment-secrets.ts';
import { IdpKeys } from '../secrets/idp-keys.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export class SecretsStack extends RegionStack {
  readonly secrets: EnvironmentSecrets;
  readonly idpKeys: IdpKeys;

  constructor(scope: Construct, props: RegionStackProps) {
    const { environment } = props;
    super(scope, 'secrets', props, `The secrets of ${environment.name}, without their values.`);
    this.secrets = new EnvironmentSecrets(this, 'Secrets', { environment });
    this.idpKeys = new IdpKeys(this, 'IdpKeys', { environment });
  }
}

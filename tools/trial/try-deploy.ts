/**
 * Runs a trial deployment (`npm run trial`) against moto (the AWS API mock): prepares the account, creates the
 * resources and compares them with the templates.
 */

import { type AssembledStack, resourcesOf, tagOf } from '../../cli/topology/assembly.ts';
import { BAKE_COMMAND, NOT_BAKED_RULE } from '../../regions/baked-images.ts';
import type { Moto } from '../moto/moto.ts';
import { deploy } from './deploy.ts';
import { inspect } from './inspect.ts';
import { stacksInOrder } from './order.ts';
import type { TrialResult } from './report.ts';

/** The CDK bootstrap version to report, which is newer than any template requires. */
const BOOTSTRAP_VERSION = '30';

export interface PublicZone {
  readonly id: string;
  readonly name: string;
}

/**
 * @param moto an empty emulator for the stacks' account.
 * @param zones the public hosted zones that the stacks reference by ID.
 */
export async function runTrialDeployment(
  moto: Moto,
  stacks: readonly AssembledStack[],
  zones: readonly PublicZone[],
  onStack?: (stack: AssembledStack) => void,
): Promise<TrialResult> {
  // A template rule makes CloudFormation reject a stack whose AMIs have not been built (baked). Moto ignores rules, so
  // check here.
  const unbaked = stacks
    .filter(({ template }) => template.Rules?.[NOT_BAKED_RULE] !== undefined)
    .map(({ name }) => name);
  if (unbaked.length > 0)
    throw new Error(`images for ${unbaked.join(', ')} are not baked yet. Run: ${BAKE_COMMAND}, then npm run synth`);
  await prepareAccount(moto, stacks, zones);
  const deployed = await deploy(stacks, moto, async (stack) => {
    await fillMysqlSecrets(moto, stack);
    onStack?.(stack);
  });
  return { ...deployed, stacks: stacksInOrder(stacks), inspected: await inspect(deployed.registry, moto) };
}

/** Stands in for `keys init`, because an Aurora cluster reads its master password during the deploy. */
export async function fillMysqlSecrets(moto: Moto, stack: AssembledStack): Promise<void> {
  for (const { resource } of resourcesOf([stack], 'AWS::SecretsManager::Secret')) {
    if (!tagOf(resource, 'picl-idp:secret')?.endsWith('mysql-role')) continue;
    const parameters = { SecretId: resource.Properties?.['Name'], SecretString: '{"password":"placeholder"}' };
    await moto.call({ service: 'secretsmanager', region: stack.region, operation: 'PutSecretValue', parameters });
  }
}

/** Creates the prerequisites of a first deployment: the CDK bootstrap version parameter and the public hosted zones. */
export async function prepareAccount(
  moto: Moto,
  stacks: readonly AssembledStack[],
  zones: readonly PublicZone[],
): Promise<void> {
  const bootstrapParameters = new Map(
    stacks.map(({ region, bootstrap }) => [`${region} ${bootstrap?.versionParameter}`, { region, bootstrap }]),
  );
  for (const { region, bootstrap } of bootstrapParameters.values()) {
    if (bootstrap === undefined) continue;
    const parameters = { Name: bootstrap.versionParameter, Type: 'String', Value: BOOTSTRAP_VERSION };
    await moto.call({ service: 'ssm', region, operation: 'PutParameter', parameters });
  }
  for (const zone of zones) await createPublicZone(moto, zone);
}

export async function createPublicZone(moto: Moto, { id, name }: PublicZone): Promise<void> {
  const parameters = { Name: name, CallerReference: id };
  await moto.call({ service: 'route53', region: 'us-east-1', operation: 'CreateHostedZone', parameters, zoneId: id });
}

/** Checks that the deployed dbwriters know a storage node, before it gets its first users. */

import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { stackName } from '../../../lib/model/names.ts';
import { servingRegions, syncNodesOf } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { isStackNotFound } from '../../aws/deployed-stack.ts';
import type { Template } from '../../topology/assembly.ts';
import { type SyncNode, storageUrlsOfDbwriters } from '../../topology/stores.ts';

interface KnownNodeDeps {
  readonly readTemplate?: typeof readDeployedTemplate;
  readonly warn: (message: string) => void;
}

/** A rollback of the deploy that adds a second node keeps that node's stacks, but restores the old dbwriters. */
export async function requireKnownNode(
  environment: Environment,
  node: SyncNode,
  { readTemplate = readDeployedTemplate, warn }: KnownNodeDeps,
): Promise<void> {
  if (syncNodesOf(environment).length < 2) return;
  for (const region of servingRegions(environment)) {
    const servicesStack = stackName(environment, region, 'services');
    const template = await readTemplate(region.name, servicesStack).catch((error: unknown) => {
      if (region.name === node.region) throw error;
      // An evacuation needs this node while the other region is down.
      warn(`warning: cannot check that the dbwriters in ${region.name} know ${node.url}: ${explain(error)}`);
      return undefined;
    });
    if (template !== undefined && !storageUrlsOfDbwriters(template).includes(node.url))
      throw new Error(
        `cannot register ${node.url}: the dbwriters in ${region.name} would not send it account deletions and token revocations. Run npx picl-idp deploy ${environment.name}`,
      );
  }
}

/** @returns undefined if the stack does not exist. */
function readDeployedTemplate(region: string, StackName: string): Promise<Template | undefined> {
  return withClient(new CloudFormation({ region }), async (client) => {
    try {
      const { TemplateBody = '' } = await client.getTemplate({ StackName }, timeoutOptions());
      return JSON.parse(TemplateBody);
    } catch (cause) {
      if (isStackNotFound(cause)) return undefined;
      throw wrapAwsError(`cannot read the template of ${StackName}`, cause);
    }
  });
}

/** Writes archived templates as a CDK cloud assembly, so that a rollback can deploy them with the CDK CLI. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AssembledStack } from '../topology/assembly.ts';
import { hashOf } from './fingerprint.ts';
import { bootstrapName } from './record.ts';

/** The version of the cloud assembly schema. Any version that the pinned CDK CLI can read will do. */
const ASSEMBLY_VERSION = '48.0.0';

/** Writes an assembly that deploys through the same bootstrap roles as a synthesized one. */
export function writeAssembly(folder: string, stacks: readonly AssembledStack[]): void {
  mkdirSync(folder, { recursive: true });
  const artifacts: Record<string, object> = {};
  for (const stack of stacks) Object.assign(artifacts, writeStack(folder, stack));
  writeJson(folder, 'manifest.json', { version: ASSEMBLY_VERSION, artifacts });
}

/**
 * Writes a stack's template, and the asset manifest with which the CDK CLI uploads that template to S3.
 * @returns the two artifacts that the assembly's manifest must list for the stack, by id.
 */
function writeStack(folder: string, stack: AssembledStack): Record<string, object> {
  const { name, account, region, template, tags, terminationProtection } = stack;
  const templateFile = `${name}.template.json`;
  const assetsId = `${name}.assets`;
  const assetsFile = `${assetsId}.json`;
  const templateHash = hashOf(template);
  const bucketName = bootstrapName('assets', stack);
  const objectKey = `${templateHash}.json`;
  const assumeRoleArn = bootstrapRoleArn('file-publishing-role', stack);
  const templateAsset = {
    source: { path: templateFile, packaging: 'file' },
    destinations: { [region]: { bucketName, objectKey, region, assumeRoleArn } },
  };

  writeJson(folder, templateFile, template);
  writeJson(folder, assetsFile, { version: ASSEMBLY_VERSION, files: { [templateHash]: templateAsset } });

  return {
    [assetsId]: { type: 'cdk:asset-manifest', properties: { file: assetsFile } },
    [name]: {
      type: 'aws:cloudformation:stack',
      environment: `aws://${account}/${region}`,
      dependencies: [assetsId],
      properties: {
        templateFile,
        tags,
        terminationProtection,
        assumeRoleArn: bootstrapRoleArn('deploy-role', stack),
        cloudFormationExecutionRoleArn: stack.executionRoleArn,
        stackTemplateAssetObjectUrl: `s3://${bucketName}/${objectKey}`,
      },
    },
  };
}

function bootstrapRoleArn(role: string, stack: AssembledStack): string {
  return `arn:aws:iam::${stack.account}:role/${bootstrapName(role, stack)}`;
}

function writeJson(folder: string, file: string, value: object): void {
  writeFileSync(join(folder, file), JSON.stringify(value));
}

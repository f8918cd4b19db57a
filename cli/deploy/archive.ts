/** Identifies and archives a deployed release, and turns archived templates back into a cloud assembly. */

import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readReleaseFiles, releaseIn } from '../../regions/releases.ts';
import { recordedReleasesSchema } from '../../regions/schema.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import { readRecordedImages } from '../project/recorded-images.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { asReturnedByAws } from './deployed-stacks.ts';
import {
  type Archive,
  bootstrapName,
  type DeployRecord,
  haveSameImages,
  isReplacingRelease,
  serviceImagesOf,
} from './record.ts';
import type { SchemaState, SchemaVersions, Store } from './schema.ts';
import type { SourceVersion } from './source-version.ts';

/** The layers that a rollback restores, most urgent first. Old AMIs are retained, so `images` is not among them. */
export const RELEASE_LAYERS: readonly (string | undefined)[] = [
  'services',
  'edge',
  'sync',
  'logs',
  'generators',
  'box',
];
/** The built service image of commit 20e5f06, the last release without a deploy record. */
const UNRECORDED_RELEASE: { readonly contentHash: string; readonly schema: SchemaVersions } = {
  contentHash: '66191d32c6f573649c948dfbc0b70075b2d27ea9d723027da2946a96eb695cfb',
  schema: { cassandra: 8, mysql: 2, sync: 0, sqlite: 12 },
};
/** Any version of the cloud assembly schema that the pinned CDK CLI reads. */
const ASSEMBLY_VERSION = '48.0.0';

/** Ignores the order of fields, which differs between an assembly and what CloudFormation returns. */
export function hashOf(value: unknown): string {
  const sortFields = (_key: string, field: unknown) =>
    typeof field === 'object' && field !== null && !Array.isArray(field)
      ? Object.fromEntries(Object.entries(field).sort(([left], [right]) => (left < right ? -1 : 1)))
      : field;
  return createHash('sha256').update(JSON.stringify(value, sortFields)).digest('hex');
}

/** Identifies a release: its images together with its settings. */
export function fingerprintOf(stacks: readonly AssembledStack[]): string {
  const releaseStacks = stacks.filter(({ layer }) => RELEASE_LAYERS.includes(layer));
  return hashOf(releaseStacks.map((stack) => hashOf(asReturnedByAws(stack).template)).sort());
}

/** Whether two sets of stacks have the same fingerprint. */
export function haveSameRelease(left: readonly AssembledStack[], right: readonly AssembledStack[]): boolean {
  return fingerprintOf(left) === fingerprintOf(right);
}

interface ArchiveOptions {
  /** The releases that may match the deployed one, in order of preference. */
  readonly knownReleases: readonly (Archive | undefined)[];
  /** The schemas that the deployed release is using. */
  readonly schemasInUse: readonly SchemaState[];
}

/**
 * Describes the deployed release as an archive, without storing it. Templates do not show a release's commit or
 * migrations, so these are copied from one of `knownReleases` that has the same templates or images.
 */
export function archiveOfDeployed(
  stacks: readonly AssembledStack[],
  { knownReleases, schemasInUse }: ArchiveOptions,
): Archive {
  const same = knownReleases.find((archive) => archive && haveSameRelease(archive.stacks, stacks));
  if (same !== undefined) return { ...same, stacks };
  // The CDK CLI has changed the settings since, from sources that were not recorded.
  const known = knownReleases.find((archive) => archive && haveSameImages(archive.stacks, stacks));
  if (known !== undefined) return { ...known, stacks, hasUncommittedChanges: undefined };
  // Of two storage nodes, the one that requires more comes last, and so decides.
  const ascending = schemasInUse.toSorted((left, right) => left.required - right.required);
  const versions = ascending.map(({ store, required }) => {
    const inferred = inferSchemaVersion(stacks, store);
    return [store, Math.max(required, inferred)];
  });
  return { schema: Object.fromEntries(versions), stacks };
}

/**
 * Returns the version of the running release, or undefined if none runs. If the CDK CLI deployed it, the version is
 * unknown, and the result is `{}`.
 */
export function deployedVersion(
  deployed: readonly AssembledStack[],
  { current, rollout }: DeployRecord,
): SourceVersion | undefined {
  if (!deployed.some(isServingStack)) return undefined;
  // An unfinished deploy has replaced the recorded release, at least in part.
  if (rollout?.sources !== undefined && rollout.rollbackCause === undefined) return rollout.sources;
  if (isReplacingRelease(rollout)) return rollout.from;
  return current !== undefined && haveSameRelease(current.stacks, deployed) ? current : {};
}

/** The lowest schema version that the stacks' release can have, judging by its images. */
export function inferSchemaVersion(stacks: readonly AssembledStack[], store: Store): number {
  const releases = recordedReleasesSchema.parse(readReleaseFiles('.'));
  const versions = serviceImagesOf(stacks).map((image) => {
    // `UNRECORDED_RELEASE` is known by its content hash. It is also the first release that supports MySQL.
    if (store === 'mysql' || image.endsWith(UNRECORDED_RELEASE.contentHash)) return UNRECORDED_RELEASE.schema[store];
    const entry = readRecordedImages('.').service.find(({ amis }) => Object.values(amis).includes(image));
    return entry && store === 'cassandra' ? (releases[releaseIn(entry)]?.migrations?.length ?? 0) : 0;
  });
  return Math.min(...versions);
}

/** Writes an assembly that deploys through the same bootstrap roles as a synthesized one. */
export function writeAssembly(folder: string, stacks: readonly AssembledStack[]): void {
  mkdirSync(folder, { recursive: true });
  const write = (file: string, value: object) => writeFileSync(join(folder, file), JSON.stringify(value));
  const artifacts: Record<string, object> = {};
  for (const stack of stacks) {
    const { name, account, region, template, tags, terminationProtection } = stack;
    const roleArn = (role: string) => `arn:aws:iam::${account}:role/${bootstrapName(role, stack)}`;
    const templateFile = `${name}.template.json`;
    const assets = `${name}.assets`;
    const hash = hashOf(template);
    const upload = { bucketName: bootstrapName('assets', stack), objectKey: `${hash}.json`, region };
    const destinations = { [region]: { ...upload, assumeRoleArn: roleArn('file-publishing-role') } };
    write(templateFile, template);
    write(`${assets}.json`, {
      version: ASSEMBLY_VERSION,
      files: { [hash]: { source: { path: templateFile, packaging: 'file' }, destinations } },
    });
    artifacts[assets] = { type: 'cdk:asset-manifest', properties: { file: `${assets}.json` } };
    artifacts[name] = {
      type: 'aws:cloudformation:stack',
      environment: `aws://${account}/${region}`,
      dependencies: [assets],
      properties: {
        templateFile,
        tags,
        terminationProtection,
        assumeRoleArn: roleArn('deploy-role'),
        cloudFormationExecutionRoleArn: stack.executionRoleArn,
        stackTemplateAssetObjectUrl: `s3://${upload.bucketName}/${upload.objectKey}`,
      },
    };
  }
  write('manifest.json', { version: ASSEMBLY_VERSION, artifacts });
}

/**
 * Finds changes to the application code for `picl-idp review`. Templates show such changes only as a different hash.
 */

import { isDeepStrictEqual } from 'node:util';
import { IMAGE_KINDS, type ImageKind } from '../../regions/derived.ts';
import type { Environments } from '../../regions/environments.ts';
import { IMAGE_PATCH_FILE, readImagePatch } from '../../regions/image-patch.ts';
import { type OperatorSettings, operatorSettingsOf } from '../guard/operator-settings.ts';
import { currentContentHashes } from '../images/current-images.ts';
import { type ReleaseLag, releaseLag } from '../images/release-lag.ts';
import { type ReleasesBeforeAfter, releasesAt, releasesInWorkingTree } from '../plan/releases.ts';
import { loadEnvironments } from '../project/environments.ts';
import { changedFiles, tryGit } from '../project/git.ts';
import { RECORDED_IMAGES_FILE, readRecordedImages } from '../project/recorded-images.ts';
import { installedReleaseSnapshot, LOG_SCHEMA_FILES, releaseSnapshotAt } from '../project/release-snapshot.ts';
import { findDependentProject } from '../project/root.ts';
import { warn } from '../project/warnings.ts';
import { type ReleaseInputs, readReleaseInputs, readReleaseInputsAt } from '../release/inputs.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { DEPLOY_POLICY_FILES } from '../topology/stores.ts';
import { synthesizeCommit } from '../topology/synthesize-commit.ts';
import { type RecordedState, readRecordedStates } from './recorded-images.ts';

export interface SourceChanges {
  /** Changes to the files and packages that are bundled into a release. */
  readonly programs: CodeChanges;
  /** The settings and migrations that each release expects. */
  readonly releases: ReleasesBeforeAfter;
  /** Whether the CloudFormation execution policy changed. Undefined if the project need not commit it. */
  readonly isDeployPolicyChanged: boolean | undefined;
  /** The same for the policy of accounts with Aurora. */
  readonly isMysqlPolicyChanged: boolean | undefined;
  /** Whether the index template, retention policy or dashboard that `logs init` writes has changed. */
  readonly isLogSchemaChanged: boolean;
  /** The settings that `picl-idp logs init` applies. `before` is undefined if the base commit does not record them. */
  readonly operatorSettings: { readonly before: OperatorSettings | undefined; readonly after: OperatorSettings };
  /**
   * How far the working tree is ahead of the recorded (prebuilt) AMIs, by environment. Omits environments that build
   * their AMIs during the deploy.
   */
  readonly lags: ReadonlyMap<string, ReleaseLag>;
  /** The state of each environment that uses recorded images. */
  readonly recorded: ReadonlyMap<string, RecordedState>;
  /** The kinds of image with a recorded AMI that the base commit lacks. */
  readonly newlyRecorded: readonly ImageKind[];
  /** Whether an image that a deploy builds keeps the base commit's content hash. The first call may take seconds. */
  readonly keepsContentHash: (kind: ImageKind) => boolean;
}

export interface CodeChanges {
  /** How many files differ. */
  readonly files: number;
  /** For example `fastify 5.6.1 -> 5.6.2`. */
  readonly packages: readonly string[];
}

/** @param base the base commit. @param baseOperatorSettings the operator settings in that commit's snapshots. */
export function readSourceChanges(
  base: string,
  baseOperatorSettings: OperatorSettings | undefined,
  folder: string,
): SourceChanges {
  const environments = loadEnvironments();
  let keptKinds: readonly ImageKind[] | undefined;
  return {
    ...(findDependentProject(folder) === undefined ? changesOfClone(base, folder) : changesOfPackage(base, folder)),
    releases: { before: releasesAt(base, folder), after: releasesInWorkingTree(folder) },
    operatorSettings: { before: baseOperatorSettings, after: operatorSettingsOf(environments.environments) },
    lags: readLags(environments, folder),
    recorded: readRecordedStates(environments, folder),
    newlyRecorded: newlyRecordedKinds(base, folder),
    keepsContentHash: (kind) => {
      keptKinds ??= kindsWithSameHash(base, folder);
      return keptKinds.includes(kind);
    },
  };
}

export function newlyRecordedKinds(base: string, folder: string): readonly ImageKind[] {
  const baseRecord = tryGit(folder, 'show', `${base}:./${RECORDED_IMAGES_FILE}`) ?? '';
  const recorded = readRecordedImages(folder);
  const amisOf = (kind: ImageKind) => recorded[kind].flatMap(({ amis }) => Object.values(amis));
  return IMAGE_KINDS.filter((kind) => amisOf(kind).some((id) => !baseRecord.includes(`"${id}"`)));
}

/** Snapshots mask the hashes, so this synthesizes the base. If that fails, it warns and assumes new hashes. */
export function kindsWithSameHash(base: string, folder: string): readonly ImageKind[] {
  const basePatch = JSON.parse(tryGit(folder, 'show', `${base}:./${IMAGE_PATCH_FILE}`) ?? '{}');
  if (basePatch.requestedAt !== readImagePatch(folder)?.requestedAt) return [];
  const baseStacks = synthesizeCommit(base, folder);
  if (baseStacks === undefined) {
    warn(
      `${base.slice(0, 12)} does not synthesize with the installed packages, so the review assumes that a changed image recipe is baked. If an Aspect or escape hatch changed it, run \`npx picl-idp release patch\`.`,
    );
    return [];
  }
  const baseRecipes = resourcesOf(baseStacks, 'AWS::ImageBuilder::ImageRecipe').map(({ resource }) => resource);
  const hashes = currentContentHashes(folder);
  return IMAGE_KINDS.filter((kind) => JSON.stringify(baseRecipes).includes(hashes[kind]));
}

type CodeAndPolicyChanges = Pick<
  SourceChanges,
  'programs' | 'isDeployPolicyChanged' | 'isMysqlPolicyChanged' | 'isLogSchemaChanged'
>;

function changesOfClone(base: string, folder: string): CodeAndPolicyChanges {
  return {
    programs: diffReleaseInputs(readReleaseInputsAt(base, folder), readReleaseInputs(folder)),
    isDeployPolicyChanged: changedFiles(folder, base, [DEPLOY_POLICY_FILES.default]).length > 0,
    isMysqlPolicyChanged: changedFiles(folder, base, [DEPLOY_POLICY_FILES.mysql]).length > 0,
    isLogSchemaChanged: changedFiles(folder, base, LOG_SCHEMA_FILES).length > 0,
  };
}

function changesOfPackage(base: string, folder: string): CodeAndPolicyChanges {
  const before = releaseSnapshotAt(base, folder);
  const after = installedReleaseSnapshot();
  const from = before === undefined ? 'unknown' : `${before.version} (${before.release})`;
  const packages = before?.release === after.release ? [] : [`picl-idp ${from} -> ${after.version} (${after.release})`];
  return {
    programs: { files: 0, packages },
    isDeployPolicyChanged: undefined,
    isMysqlPolicyChanged: undefined,
    isLogSchemaChanged: before?.logSchema !== after.logSchema,
  };
}

/** Compares release inputs. Development-only files and packages do not count. */
export function diffReleaseInputs(before: ReleaseInputs, after: ReleaseInputs): CodeChanges {
  const paths = new Set([...before.files.keys(), ...after.files.keys()]);
  const changed = [...paths].filter((path) => !isDeepStrictEqual(before.files.get(path), after.files.get(path)));
  const packages = packageChanges(before.packages, after.packages);
  // Do not count `package.json` again if it changed together with a package.
  const isManifestChanged = packages.length === 0 && !isDeepStrictEqual(before.manifest, after.manifest);
  return { files: changed.length + (isManifestChanged ? 1 : 0), packages };
}

function packageChanges(before: ReleaseInputs['packages'], after: ReleaseInputs['packages']): readonly string[] {
  const [oldPackages = new Map(), newPackages = new Map()] = [before, after].map(
    (packages) => new Map(packages.map(([path, ...pinned]) => [path, pinned] as const)),
  );
  return [...new Set([...oldPackages.keys(), ...newPackages.keys()])]
    .filter((path) => !isDeepStrictEqual(oldPackages.get(path), newPackages.get(path)))
    .map((path) => {
      const [from = 'none', to = 'none'] = [oldPackages, newPackages].map((packages) => packages.get(path)?.[0]);
      return `${path.replace(/^.*node_modules\//, '')} ${from} -> ${to}`;
    });
}

function readLags(config: Environments, folder: string): SourceChanges['lags'] {
  return new Map(
    config.environments.flatMap((environment) => {
      const lag = releaseLag(folder, environment, config);
      return lag === undefined ? [] : [[environment.name, lag] as const];
    }),
  );
}

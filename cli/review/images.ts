/** Finds for `picl-idp review` how a change of the application code or of an image recipe reaches the instances. */

import { isDeepStrictEqual } from 'node:util';
import { IMAGE_TAG } from '../../lib/model/image/image-names.ts';
import { IMAGE_KINDS, type ImageKind } from '../../regions/derived.ts';
import {
  type BeforeAfter,
  environmentNames,
  filterByEnvironment,
  pairResources,
  RELEASES,
} from '../guard/before-after.ts';
import type { ReleaseLag } from '../images/release-lag.ts';
import { hasPlaceholderAmi, imagesIn } from '../plan/images.ts';
import { asObject, keyOf, objectsIn, type Properties, referredId } from '../topology/assembly.ts';
import type { CodeChanges, SourceChanges } from './sources.ts';

/** The changes to the application code, with the affected environments grouped by how they get their AMIs. */
export interface CodeRollout extends CodeChanges {
  /** Environments that will bake new AMIs during their next deploy. */
  readonly baked: readonly string[];
  /** Environments that need prebuilt AMIs but still have a placeholder AMI id. Their bake will include the changes. */
  readonly unbaked: readonly string[];
  /**
   * Environments that already have prebuilt AMIs. `needsBake` is true if their next deploy bakes first. The
   * `ReleaseLag` fields give the environment's release and the number of commits since that release.
   */
  readonly recorded: readonly ({ readonly environment: string; readonly needsBake: boolean } & Partial<ReleaseLag>)[];
  /** Environments whose images count as current although their recipe changed, as by an Aspect. */
  readonly needsPatch: readonly string[];
  /** Environments whose recorded Cassandra image lacks a change of its recipe. No deploy bakes that image again. */
  readonly needsCassandraBake: readonly string[];
}

/** These describe a recipe or component, and do not affect what its image contains. */
const LABELS = ['Name', 'Version', 'ChangeDescription', 'Tags', 'AmiTags'];

/** @returns undefined if neither the application code nor a recipe changed. */
export function describeCodeChange(stackSets: BeforeAfter, sources: SourceChanges): CodeRollout | undefined {
  const changes = environmentNames(stackSets).flatMap((name) => imageChangeOf(name, stackSets, sources) ?? []);
  if (changes.length === 0) return undefined;
  const namesOf = (matches: (change: ImageChange) => boolean) => changes.filter(matches).map(({ name }) => name);
  return {
    ...sources.programs,
    baked: namesOf(({ rollout }) => rollout === 'baked'),
    unbaked: namesOf(({ rollout }) => rollout === 'unbaked'),
    recorded: namesOf(({ rollout }) => rollout === 'recorded').map((environment) => ({
      environment,
      needsBake: needsBake(environment, sources),
      ...sources.lags.get(environment),
    })),
    needsPatch: namesOf(({ needsPatch }) => needsPatch),
    needsCassandraBake: namesOf(({ needsCassandraBake }) => needsCassandraBake === true),
  };
}

interface ImageChange {
  readonly name: string;
  /** The list of `CodeRollout` that has the environment. Undefined if the deploy replaces no instance. */
  readonly rollout: 'baked' | 'unbaked' | 'recorded' | undefined;
  readonly needsPatch: boolean;
  readonly needsCassandraBake?: boolean;
}

function imageChangeOf(name: string, stackSets: BeforeAfter, sources: SourceChanges): ImageChange | undefined {
  const { before, after } = filterByEnvironment(stackSets, name);
  const usesPrebuiltAmis = imagesIn(after).some((image) => image.startsWith('ami-'));
  const changedKinds = changedRecipes(filterByEnvironment(stackSets, usesPrebuiltAmis ? RELEASES : name));
  if (changedKinds.length === 0 && !hasChangedCode(sources)) return undefined;
  if (hasPlaceholderAmi(after)) return { name, rollout: 'unbaked', needsPatch: false };
  if (usesPrebuiltAmis) {
    const unbakedKinds = changedKinds.filter((kind) => !sources.newlyRecorded.includes(kind));
    const bakesService = sources.recorded.get(name)?.bakes.some(({ kinds }) => kinds.includes('service')) ?? false;
    const hasCassandraNodes = imagesIn(after.filter(({ layer }) => layer === 'data')).length > 0;
    return {
      name,
      rollout: 'recorded',
      needsPatch: unbakedKinds.includes('service') && !bakesService,
      needsCassandraBake: unbakedKinds.includes('ring') && hasCassandraNodes,
    };
  }
  const rehashed = rehashedKinds({ before, after }, sources);
  // A box refers to the image resource, which a changed recipe replaces. Clusters find their images by content hash.
  const replacesInstances = rehashed.length > 0 || after.some(({ layer }) => layer === 'box');
  const needsPatch = changedKinds.some((kind) => !rehashed.includes(kind));
  return { name, rollout: replacesInstances ? 'baked' : undefined, needsPatch };
}

/** Lists the images that these stacks build and whose content hash changes. Snapshots mask that hash. */
export function rehashedKinds(stackSets: BeforeAfter, sources: SourceChanges): readonly ImageKind[] {
  if (hasChangedCode(sources)) return IMAGE_KINDS;
  return changedRecipes(stackSets).filter((kind) => !sources.keepsContentHash(kind));
}

function hasChangedCode({ programs }: SourceChanges): boolean {
  return programs.files + programs.packages.length > 0;
}

function needsBake(environment: string, { recorded }: SourceChanges): boolean {
  return (recorded.get(environment)?.bakes ?? []).length > 0;
}

/** Lists the images whose Image Builder recipe changed, or one of its components. */
function changedRecipes(stackSets: BeforeAfter): readonly ImageKind[] {
  const changedComponents = pairResources(stackSets, 'AWS::ImageBuilder::Component')
    .filter(({ old, now }) => hasOtherContent(old, now))
    .map(keyOf);
  const recipes = pairResources(stackSets, 'AWS::ImageBuilder::ImageRecipe').filter(({ stack, old, now }) => {
    const componentIds = objectsIn(now['Components']).flatMap((value) => referredId(value) ?? []);
    return hasOtherContent(old, now) || componentIds.some((id) => changedComponents.includes(keyOf({ stack, id })));
  });
  const imageTags = recipes.map(({ now }) => String(asObject(now['Tags'])[IMAGE_TAG]));
  return IMAGE_KINDS.filter((kind) => imageTags.some((tag) => tag.endsWith(`-${kind}`)));
}

function hasOtherContent(old: Properties, now: Properties): boolean {
  const properties = Object.keys({ ...old, ...now }).filter((property) => !LABELS.includes(property));
  return properties.some((property) => !isDeepStrictEqual(old[property], now[property]));
}

/**
 * Builds and caches the instance images of a rehearsal (the local emulation of AWS). Each image is a root file system
 * that is built from the environment's Image Builder documents.
 */

import { resolve } from 'node:path';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { installEnvironment } from '../../test-environment.ts';
import { CONTAINER_BASE, VM_BASE } from './base.ts';
import { buildImage, type ImageBuild, imageHash } from './build-image.ts';
import { readHostSettings } from './host-settings.ts';
import { cachedRootPath, touchCacheEntry, withBuildLock } from './image-cache.ts';
import { type ImagePlan, readImagePlans } from './image-plan.ts';

export interface ImagesOptions {
  /** The cloud assembly directory, which contains the releases as assets. */
  readonly assembly: string;
  /** The cache directory for root file systems and build logs. */
  readonly folder: string;
  /** Receives a progress line for each step. */
  readonly onProgress: (line: string) => void;
  /** The kind of image to build for a virtual machine, such as `ring`. @default - all images are for containers */
  readonly vmKind?: string | undefined;
}

/**
 * Builds the images that are not cached. Requires root and network access. Most build time is spent before the
 * application release is installed, so that intermediate result is cached too.
 * @returns image directories by SSM parameter name. Treat them as read-only.
 * @throws Error with the last output of the failed step.
 */
export async function prepareImages(
  stacks: readonly AssembledStack[],
  options: ImagesOptions,
): Promise<ReadonlyMap<string, string>> {
  const folder = resolve(options.folder);
  const plans = readImagePlans(stacks)
    .map((plan) => (plan.kind === options.vmKind ? vmBuild(plan) : { ...plan, base: CONTAINER_BASE }))
    .map((plan) => ({ ...plan, hash: imageHash(plan) }));
  const uncachedPlans = plans.filter(({ hash }) => !touchCacheEntry(folder, hash));
  if (uncachedPlans.length > 0) {
    const buildMissing = async () => {
      const context = { ...options, folder, host: readHostSettings(installEnvironment()), buildsByHash: new Map() };
      // Wait for every build to settle before releasing the lock.
      const results = await Promise.allSettled(uncachedPlans.map((plan) => buildImage(context, plan)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    };
    await withBuildLock(folder, buildMissing, () =>
      options.onProgress('images: waiting for another rehearsal to finish building'),
    );
  }
  return new Map(
    plans.flatMap(({ parameters, hash }) => parameters.map((name) => [name, cachedRootPath(folder, hash)])),
  );
}

/** Debian 13 has no Java 17, so the image lacks Cassandra. The test steps would look for it. */
function vmBuild(plan: ImagePlan): ImageBuild {
  const steps = plan.steps.filter(({ name, phase }) => phase === 'build' && name !== 'cassandra');
  return { ...plan, base: VM_BASE, steps };
}

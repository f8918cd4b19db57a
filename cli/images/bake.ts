/**
 * `picl-idp release bake`: builds AMIs by running the release stacks' Image Builder pipelines. A rerun builds only
 * the missing AMIs, and joins builds that are still running.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { EC2Client } from '@aws-sdk/client-ec2';
import {
  GetImageCommand,
  GetImagePipelineCommand,
  type ImagebuilderClient,
  paginateListImagePipelineImages,
  StartImagePipelineExecutionCommand,
} from '@aws-sdk/client-imagebuilder';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import {
  BAKE_LOG_PREFIX,
  CONTENT_HASH_TAG,
  pipelineName,
  RELEASE_OWNER,
  releasePipelineArn,
} from '../../lib/model/image/image-names.ts';
import type { BakeLocation, ImageKind } from '../../regions/derived.ts';
import { findBakedAmi, type ImageContent } from './amis.ts';
import { printBakeLog } from './bake-log.ts';

/** The time limit for one image. Building, testing and distributing it normally take about 30 minutes in total. */
const BAKE_TIMEOUT_MS = 2 * 3_600_000;
/** The interval between status checks doubles from the first value to the second. */
const POLL_MIN_MS = 250;
const POLL_MAX_MS = 30_000;
/** Terminal image states. */
const TERMINAL_STATES = ['AVAILABLE', 'FAILED', 'CANCELLED', 'DEPRECATED', 'DELETED', 'DISABLED'];

export interface BakeDeps {
  readonly ec2Of: (region: string) => EC2Client;
  readonly imageBuilderOf: (region: string) => ImagebuilderClient;
  readonly log: (line: string) => void;
}

interface BakeOptions {
  /** The regions to bake in, each with the image kinds (service or Cassandra) that it needs. */
  readonly locations: readonly BakeLocation[];
  readonly contentHashes: Readonly<Record<ImageKind, string>>;
}

/**
 * Bakes all missing images in parallel and waits for them.
 * @returns one error message per failed bake, prefixed with its region and kind.
 */
export async function bakeImages(deps: BakeDeps, { locations, contentHashes }: BakeOptions): Promise<string[]> {
  const jobs = locations.flatMap(({ account, region, kinds }) =>
    kinds.map((kind) => ({ account, region, kind, contentHash: contentHashes[kind] })),
  );
  const results = await Promise.allSettled(jobs.map((job) => bakeImage(deps, job)));
  return results.flatMap((result, index) => {
    const { region, kind } = jobs[index] ?? { region: '', kind: '' };
    return result.status === 'fulfilled' ? [] : [`${region} ${kind}: ${result.reason?.message ?? result.reason}`];
  });
}

interface BakedAmis {
  /** Image ids by region. */
  readonly amis: Readonly<Record<string, string>>;
  /** Regions that should have the image but do not. */
  readonly missing: readonly string[];
}

/** Finds the AMIs with the given content in every region that bakes that kind. */
export async function findBakedAmis(
  { ec2Of }: Pick<BakeDeps, 'ec2Of'>,
  locations: readonly BakeLocation[],
  content: ImageContent,
): Promise<BakedAmis> {
  const regions = locations.filter(({ kinds }) => kinds.includes(content.kind)).map(({ region }) => region);
  const regionAmis = await Promise.all(
    regions.map(async (region) => ({ region, ami: await findBakedAmi(ec2Of(region), content) })),
  );
  return {
    amis: Object.fromEntries(regionAmis.flatMap(({ region, ami }) => (ami === undefined ? [] : [[region, ami]]))),
    missing: regionAmis.filter(({ ami }) => ami === undefined).map(({ region }) => region),
  };
}

interface BakeJob extends ImageContent {
  readonly account: string;
  readonly region: string;
}

async function bakeImage(deps: BakeDeps, job: BakeJob): Promise<void> {
  const { ec2Of, imageBuilderOf, log } = deps;
  const { region, kind, contentHash } = job;
  const existing = await findBakedAmi(ec2Of(region), job);
  if (existing !== undefined) {
    log(`${region} ${kind}: ${existing} already exists`);
    return;
  }
  const running = await findRunningBuild(deps, job);
  if (running !== undefined) {
    log(`${region} ${kind}: joining the running build ${running}`);
    return waitForImage(deps, { ...job, imageBuildVersionArn: running });
  }
  const imageBuilder = imageBuilderOf(region);
  const imagePipelineArn = releasePipelineArn(job);
  const { imagePipeline } = await imageBuilder.send(
    new GetImagePipelineCommand({ imagePipelineArn }),
    timeoutOptions(),
  );
  const pipelineContentHash = imagePipeline?.tags?.[CONTENT_HASH_TAG] ?? 'none';
  if (pipelineContentHash !== contentHash) {
    const remedy = 'deploy it first: npx picl-idp release pipelines';
    throw new Error(`the pipeline must bake content ${contentHash}, got ${pipelineContentHash}; ${remedy}`);
  }
  const { imageBuildVersionArn } = await imageBuilder.send(
    new StartImagePipelineExecutionCommand({ imagePipelineArn }),
    timeoutOptions(),
  );
  if (imageBuildVersionArn === undefined) throw new Error('Image Builder did not start a build');
  await waitForImage(deps, { ...job, imageBuildVersionArn });
}

/** @returns the ARN of an unfinished build of the same content. A build has the `imageTags` of its pipeline. */
async function findRunningBuild({ imageBuilderOf }: BakeDeps, job: BakeJob): Promise<string | undefined> {
  const client = imageBuilderOf(job.region);
  const pages = paginateListImagePipelineImages(
    { client },
    { imagePipelineArn: releasePipelineArn(job) },
    timeoutOptions(),
  );
  for await (const { imageSummaryList = [] } of pages) {
    const build = imageSummaryList.find(
      ({ tags, state }) =>
        tags?.[CONTENT_HASH_TAG] === job.contentHash && !TERMINAL_STATES.includes(state?.status ?? ''),
    );
    if (build !== undefined) return build.arn;
  }
  return undefined;
}

async function waitForImage(
  { imageBuilderOf, log }: BakeDeps,
  { region, kind, imageBuildVersionArn }: BakeJob & { readonly imageBuildVersionArn: string },
): Promise<void> {
  const imageBuilder = imageBuilderOf(region);
  const joinedAt = Date.now();
  const deadline = joinedAt + BAKE_TIMEOUT_MS;
  let lastState = '';
  for (let pollMs = POLL_MIN_MS; ; pollMs = Math.min(2 * pollMs, POLL_MAX_MS)) {
    const { image } = await imageBuilder.send(new GetImageCommand({ imageBuildVersionArn }), timeoutOptions());
    const { status = 'unknown', reason } = image?.state ?? {};
    if (status !== lastState) log(`${region} ${kind}: ${status.toLowerCase()}`);
    lastState = status;
    if (status === 'AVAILABLE') return;
    if (TERMINAL_STATES.includes(status)) {
      const logGroupName = BAKE_LOG_PREFIX + pipelineName(RELEASE_OWNER, kind);
      const startTime = Date.parse(image?.dateCreated ?? '') || joinedAt;
      await printBakeLog({ region, logGroupName, startTime }, (line) => log(`${region} ${kind}: ${line}`));
      throw new Error(`the bake ended as ${status}: ${reason ?? 'no reason given'}`);
    }
    if (Date.now() > deadline)
      throw new Error(`the bake is still ${status} after ${BAKE_TIMEOUT_MS / 60_000} minutes: ${imageBuildVersionArn}`);
    await sleep(pollMs);
  }
}

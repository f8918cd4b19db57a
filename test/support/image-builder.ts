/** A minimal fake of Image Builder, which moto lacks. It implements the calls that find, start and monitor a bake. */

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ImageKind } from '../../regions/derived.ts';

const RUNNING = '/running';

interface RequestBody {
  readonly imagePipelineArn: string;
  readonly nextToken?: string;
}

interface BakeResult {
  readonly status: 'AVAILABLE' | 'FAILED';
  readonly reason?: string;
}

interface BakeBehavior {
  /** Returns the content hash tag of the deployed pipeline. */
  readonly contentHashOf: (kind: ImageKind) => string;
  /** The content hash of a build that each pipeline is already running. It ends at its second status check. */
  readonly runningContentHash?: string;
  readonly bake: (region: string, kind: ImageKind) => Promise<BakeResult>;
}

export interface ImageBuilder {
  readonly url: string;
  /** Bakes since the last `begin`, each as `REGION KIND`. */
  readonly started: readonly string[];
  begin(behavior: BakeBehavior): void;
  stop(): Promise<void>;
}

export async function startImageBuilder(): Promise<ImageBuilder> {
  const started: string[] = [];
  const results = new Map<string, BakeResult>();
  const polled = new Set<string>();
  let behavior: BakeBehavior | undefined;

  const stateOf = async (arn: string) => {
    if (!arn.endsWith(RUNNING)) return results.get(arn);
    const { region, kind } = parsePipelineArn(arn.replace(RUNNING, ''));
    if (polled.delete(arn)) return behavior?.bake(region, kind);
    polled.add(arn);
    return { status: 'TESTING' };
  };
  /** A failed build of the current content comes first, and the running build is on the second page. */
  const listBuilds = ({ imagePipelineArn, nextToken }: RequestBody) => {
    const build = (suffix: string, status: string, hash: string | undefined) =>
      hash === undefined
        ? []
        : [{ arn: imagePipelineArn + suffix, state: { status }, tags: { 'picl-idp:content-hash': hash } }];
    if (nextToken) return { imageSummaryList: build(RUNNING, 'BUILDING', behavior?.runningContentHash) };
    const hash = behavior?.contentHashOf(parsePipelineArn(imagePipelineArn).kind);
    return { imageSummaryList: build('/failed', 'FAILED', hash), nextToken: 'next' };
  };
  const handle = async (request: IncomingMessage): Promise<unknown> => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    switch (`${request.method} ${pathname}`) {
      case 'GET /GetImagePipeline': {
        const arn = searchParams.get('imagePipelineArn') ?? '';
        const tags = { 'picl-idp:content-hash': behavior?.contentHashOf(parsePipelineArn(arn).kind) };
        return { imagePipeline: { arn, tags } };
      }
      case 'PUT /StartImagePipelineExecution': {
        const { imagePipelineArn } = await bodyOf(request);
        const { region, kind } = parsePipelineArn(imagePipelineArn);
        started.push(`${region} ${kind}`);
        const imageBuildVersionArn = `${imagePipelineArn.replace('image-pipeline', 'image')}/1.0.0/${started.length}`;
        results.set(imageBuildVersionArn, (await behavior?.bake(region, kind)) ?? { status: 'FAILED' });
        return { imageBuildVersionArn };
      }
      case 'GET /GetImage':
        return { image: { state: await stateOf(searchParams.get('imageBuildVersionArn') ?? '') } };
      case 'POST /ListImagePipelineImages':
        return listBuilds(await bodyOf(request));
      default:
        throw new Error(`the fake Image Builder does not implement ${request.method} ${pathname}`);
    }
  };
  const server = createServer((request, response) => {
    handle(request).then(
      (body) => response.setHeader('content-type', 'application/json').end(JSON.stringify(body)),
      (error: Error) => response.writeHead(400).end(JSON.stringify({ message: error.message })),
    );
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    started,
    begin: (next) => {
      behavior = next;
      started.length = 0;
    },
    stop: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/** @throws Error unless the ARN belongs to one of the two release pipelines. */
function parsePipelineArn(arn: string): { region: string; kind: ImageKind } {
  const parts = /^arn:aws:imagebuilder:([a-z0-9-]+):333333333333:image-pipeline\/picl-idp-release-(service|ring)$/.exec(
    arn,
  );
  if (parts === null) throw new Error(`no pipeline ${arn}`);
  return { region: parts[1] ?? '', kind: parts[2] as ImageKind };
}

async function bodyOf(request: IncomingMessage): Promise<RequestBody> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk);
  return JSON.parse(Buffer.concat(chunks).toString('utf8'));
}

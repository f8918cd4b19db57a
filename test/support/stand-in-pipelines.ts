/** Runs the Image Builder pipelines that are deployed to a stand-in account. A build registers a tagged, empty AMI. */

import type { Operations } from '../../tools/rehearse/aws/api-proxy.ts';
import { type AwsCall, stringParameter } from '../../tools/rehearse/aws/call.ts';
import { AwsApiError } from '../../tools/rehearse/aws/response.ts';
import type { EmulatedAccount } from '../../tools/rehearse/types.ts';
import { bake } from '../../tools/trial/handlers/images.ts';
import { createResourceContext } from '../../tools/trial/resource-context.ts';

type Tags = Readonly<Record<string, string>>;
type Build = { arn: string; sourcePipelineArn: string; tags: Tags; state: { status: string; reason?: string } };

/** @param duringBuild awaited by each build, which fails if it rejects. */
export function createPipelines(
  emulator: Pick<EmulatedAccount, 'moto' | 'registry'>,
  duringBuild: () => Promise<void>,
) {
  const builds: Build[] = [];
  const requirePipeline = (call: AwsCall) => {
    const arn = stringParameter(call, 'imagePipelineArn') ?? '';
    return emulator.registry.byPhysicalId(arn, call.region) ?? notFound(arn);
  };
  const operations: Operations = {
    'imagebuilder:GET /GetImagePipeline': (call) => {
      const { physicalId, declared } = requirePipeline(call);
      return { imagePipeline: { arn: physicalId, tags: declared['Tags'] as Tags } };
    },
    'imagebuilder:PUT /StartImagePipelineExecution': (call) => {
      const pipeline = requirePipeline(call);
      const { physicalId, declared } = pipeline;
      const arn = `${String(declared['ImageRecipeArn']).replace(':image-recipe/', ':image/')}/${builds.length + 1}`;
      const build: Build = {
        arn,
        sourcePipelineArn: physicalId,
        tags: declared['ImageTags'] as Tags,
        state: { status: 'BUILDING' },
      };
      const name = `build-${builds.push(build)}`;
      duringBuild()
        .then(() => bake(createResourceContext(pipeline, emulator), declared['DistributionConfigurationArn'], name))
        .then(
          () => Object.assign(build.state, { status: 'AVAILABLE' }),
          (error: Error) => Object.assign(build.state, { status: 'FAILED', reason: error.message }),
        );
      return { imageBuildVersionArn: arn };
    },
    // One build per page, oldest first.
    'imagebuilder:POST /ListImagePipelineImages': (call) => {
      const { physicalId } = requirePipeline(call);
      const own = builds.filter(({ sourcePipelineArn }) => sourcePipelineArn === physicalId);
      const next = Number(stringParameter(call, 'nextToken') ?? 0) + 1;
      return { imageSummaryList: own.slice(next - 1, next), nextToken: next < own.length ? String(next) : undefined };
    },
    'imagebuilder:GET /GetImage': (call) => {
      const arn = stringParameter(call, 'imageBuildVersionArn') ?? '';
      return { image: builds.find((build) => build.arn === arn) ?? notFound(arn) };
    },
  };
  return { builds, operations };
}

function notFound(arn: string): never {
  throw new AwsApiError('ResourceNotFoundException', `${arn} does not exist`, 404);
}

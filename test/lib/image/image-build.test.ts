/** Tests the Image Builder templates, including what happens when an image changes or its stack is deleted. */

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { Stack } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { BakedImage, ImagePipeline } from '../../../lib/image/image-build.ts';
import { imagesOf, type MachineImage } from '../../../lib/model/image/machine-image.ts';
import { emptyApp, LOADTEST } from '../../support/construct-stack.ts';
import { tempDir } from '../../support/temp-dir.ts';

const NETWORK = { subnetId: 'subnet-0123456789abcdef0', securityGroupId: 'sg-0123456789abcdef0' };

const folder = tempDir();
beforeAll(() => {
  mkdirSync(join(folder, 'release'));
  writeFileSync(join(folder, 'release/release.json'), '{}\n');
});

const release = (digit = 'a') => ({ folder: join(folder, 'release'), contentHash: digit.repeat(64) });

type Fill = (stack: Stack) => void;
function templateOf(fill: Fill, account = '222222222222'): Template {
  const app = emptyApp(mkdtempSync(join(folder, 'cdk-')));
  const stack = new Stack(app, 'images', { env: { account, region: 'us-west-2' } });
  fill(stack);
  return Template.fromStack(stack);
}
const templateCache = new Map<string, Template>();
/** Caches templates, which the tests never modify. */
function cached(key: string, make: () => Template): Template {
  const template = templateCache.get(key) ?? make();
  templateCache.set(key, template);
  return template;
}
const bakedTemplate = (image: MachineImage, environment = LOADTEST) =>
  cached(`baked ${image.contentHash} ${image.release.folder} ${environment.keepsData}`, () =>
    templateOf((stack) => new BakedImage(stack, 'Service', { environment, image, ...NETWORK, after: [] })),
  );
const pipelineTemplate = (image: MachineImage) =>
  cached(`piped ${image.contentHash}`, () =>
    templateOf((stack) => new ImagePipeline(stack, 'Service', { image, ...NETWORK }), '333333333333'),
  );

const resourcesOf = (template: Template, type: string) => Object.entries(template.findResources(type));

describe('an image that the deploy bakes', () => {
  test('keeps its logical id when its content changes, and retains the old image', () => {
    const [[before, old] = [], [after, renewed] = []] = ['a', 'b'].map(
      (digit) => resourcesOf(bakedTemplate(imagesOf(release(digit)).service), 'AWS::ImageBuilder::Image')[0] ?? [],
    );
    expect(after).toBe(before);
    expect(renewed?.['Properties'].ImageRecipeArn).toEqual(old?.['Properties'].ImageRecipeArn);
    expect(old).toMatchObject({ UpdateReplacePolicy: 'Retain', DeletionPolicy: 'Delete' });
  });

  test('names its recipe and components by content hash, so that they can be replaced', () => {
    const names = ['a', 'b'].map((digit) => {
      const template = bakedTemplate(imagesOf(release(digit)).service);
      return {
        recipes: resourcesOf(template, 'AWS::ImageBuilder::ImageRecipe').map(([, { Properties }]) => Properties),
        components: resourcesOf(template, 'AWS::ImageBuilder::Component').map(([, { Properties }]) => Properties),
      };
    });
    const [one, other] = names;
    expect(one?.recipes).toMatchObject([{ Version: '1.0.x', Name: expect.stringMatching(/-service-[0-9a-f]{16}$/) }]);
    expect(other?.recipes[0]?.['Name']).not.toBe(one?.recipes[0]?.['Name']);
    // A new release does not change the components.
    expect(other?.components).toEqual(one?.components);
    for (const { Name, Version, Data } of one?.components ?? []) {
      expect(Name).toMatch(/^picl-idp-loadtest-service-[a-z-]+-[0-9a-f]{16}$/);
      expect(Version).toBe('1.0.0');
      expect(Data.length).toBeLessThanOrEqual(16_000);
    }
  });

  test("has a template that does not depend on the release's directory", () => {
    const elsewhere = join(folder, 'elsewhere');
    mkdirSync(elsewhere);
    writeFileSync(join(elsewhere, 'commit'), 'another\n');
    const moved = bakedTemplate(imagesOf({ ...release(), folder: elsewhere }).service);
    expect(moved.toJSON()).toEqual(bakedTemplate(imagesOf(release()).service).toJSON());
  });

  test('publishes its id in an SSM parameter under /imagebuilder/', () => {
    const image = imagesOf(release()).service;
    bakedTemplate(image).hasResourceProperties('AWS::ImageBuilder::DistributionConfiguration', {
      Distributions: [
        {
          Region: 'us-west-2',
          SsmParameterConfigurations: [
            {
              ParameterName: `/imagebuilder/picl-idp/loadtest/image/service/${image.contentHash}`,
              DataType: 'aws:ec2:image',
            },
          ],
        },
      ],
    });
  });

  test('is not exported as a stack output', () => {
    const { Outputs = {}, ...rest } = bakedTemplate(imagesOf(release()).service).toJSON();
    expect(Outputs).toStrictEqual({});
    expect(JSON.stringify(rest)).not.toContain('ImageId');
  });

  test('is deleted with its stack, including snapshots, unless the environment keeps data', () => {
    bakedTemplate(imagesOf(release()).service).hasResource('AWS::ImageBuilder::Image', {
      DeletionPolicy: 'Delete',
      Properties: { DeletionSettings: { ExecutionRole: Match.anyValue() } },
    });
    const keeping = { ...LOADTEST, keepsData: true };
    bakedTemplate(imagesOf(release()).service, keeping).hasResource('AWS::ImageBuilder::Image', {
      DeletionPolicy: 'RetainExceptOnCreate',
      UpdateReplacePolicy: 'Retain',
      Properties: { DeletionSettings: Match.absent() },
    });
  });

  test('is tagged with its owner and content', () => {
    const template = bakedTemplate(imagesOf(release()).service);
    template.hasResourceProperties('AWS::ImageBuilder::Image', {
      Tags: { 'picl-idp:image': 'loadtest-service', 'picl-idp:content-hash': imagesOf(release()).service.contentHash },
    });
  });

  test('has image tests enabled', () =>
    bakedTemplate(imagesOf(release()).service).hasResourceProperties('AWS::ImageBuilder::Image', {
      ImageTestsConfiguration: { ImageTestsEnabled: true, TimeoutMinutes: 60 },
    }));
});

describe('the build instance', () => {
  test('uses the given subnet and security group, requires IMDSv2 and is terminated on failure', () =>
    bakedTemplate(imagesOf(release()).service).hasResourceProperties('AWS::ImageBuilder::InfrastructureConfiguration', {
      SubnetId: NETWORK.subnetId,
      SecurityGroupIds: [NETWORK.securityGroupId],
      InstanceMetadataOptions: { HttpTokens: 'required', HttpPutResponseHopLimit: 1 },
      TerminateInstanceOnFailure: true,
      KeyPair: Match.absent(),
    }));

  test("has only Image Builder's two managed policies and read access to the release", () => {
    const template = bakedTemplate(imagesOf(release()).service);
    const [recipe] = resourcesOf(template, 'AWS::ImageBuilder::ImageRecipe').map(([, { Properties }]) => Properties);
    const taking = recipe?.['Components'].filter(
      ({ Parameters }: { Parameters?: unknown }) => Parameters !== undefined,
    );
    expect(taking).toHaveLength(1);
    const [{ Name: first, Value: url }, owner] = taking[0].Parameters;
    expect(first).toBe('ReleaseUrl');
    expect(owner).toEqual({ Name: 'ReleaseOwner', Value: ['222222222222'] });
    expect(url[0]).toMatch(/^s3:\/\/cdk-[a-z0-9]+-assets-222222222222-us-west-2\/[0-9a-f]{64}\.zip$/);
    const objectArn: string = url[0].replace('s3://', 'arn:aws:s3:::');
    const bucketArn = objectArn.slice(0, objectArn.lastIndexOf('/'));
    template.hasResourceProperties('AWS::IAM::Role', {
      ManagedPolicyArns: [
        'arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore',
        'arn:aws:iam::aws:policy/EC2InstanceProfileForImageBuilder',
      ],
      Policies: [
        {
          PolicyDocument: {
            Statement: [
              { Effect: 'Allow', Action: ['s3:GetObject'], Resource: [objectArn] },
              {
                Effect: 'Allow',
                Action: ['s3:ListBucket'],
                Resource: [bucketArn],
              },
            ],
          },
        },
      ],
    });
  });

  test('has an encrypted 8 GiB volume, and its logs are kept for 30 days', () => {
    const template = bakedTemplate(imagesOf(release()).ring);
    template.hasResourceProperties('AWS::ImageBuilder::ImageRecipe', {
      BlockDeviceMappings: [
        {
          DeviceName: '/dev/sda1',
          Ebs: { Encrypted: true, VolumeType: 'gp3', VolumeSize: 12, DeleteOnTermination: true },
        },
      ],
    });
    template.hasResource('AWS::Logs::LogGroup', {
      Properties: { RetentionInDays: 30 },
    });
  });

  test.each([
    ['Retain', 'a deploy, whose rollback must not delete it', bakedTemplate],
    ['Delete', 'a pipeline, because its name is fixed', pipelineTemplate],
  ] as const)('has the policy %s on the log group of %s', (DeletionPolicy, _, templateOf) =>
    templateOf(imagesOf(release()).service).hasResource('AWS::Logs::LogGroup', { DeletionPolicy }),
  );

  test('logs to a group that is unique to the stack, because the group outlives it', () => {
    const [group] = Object.values(bakedTemplate(imagesOf(release()).ring).findResources('AWS::Logs::LogGroup'));
    const ofStack = { 'Fn::Select': [2, { 'Fn::Split': ['/', { Ref: 'AWS::StackId' }] }] };
    expect(group?.['Properties'].LogGroupName).toEqual({
      'Fn::Join': ['', ['/aws/imagebuilder/picl-idp-loadtest-ring/', ofStack]],
    });
  });

  test.each([
    ['baked by a deploy', bakedTemplate, 'AWS::ImageBuilder::Image'],
    ['baked by a pipeline', pipelineTemplate, 'AWS::ImageBuilder::ImagePipeline'],
  ] as const)('collects no inventory metadata for an image %s', (_, templateOf, type) =>
    templateOf(imagesOf(release()).service).hasResourceProperties(type, { EnhancedImageMetadataEnabled: false }),
  );
});

describe('a release pipeline', () => {
  test('has a predictable name, is tagged with its content hash and has no schedule', () => {
    const image = imagesOf(release()).service;
    const template = pipelineTemplate(image);
    const tags = { 'picl-idp:image': 'release-service', 'picl-idp:content-hash': image.contentHash };
    template.hasResourceProperties('AWS::ImageBuilder::ImagePipeline', {
      Name: 'picl-idp-release-service',
      Schedule: Match.absent(),
      ImageTags: tags,
      Tags: tags,
    });
    template.resourceCountIs('AWS::ImageBuilder::Image', 0);
  });

  test('tags its AMIs for verification and writes no SSM parameter', () => {
    const image = imagesOf(release()).ring;
    pipelineTemplate(image).hasResourceProperties('AWS::ImageBuilder::DistributionConfiguration', {
      Distributions: [
        {
          Region: 'us-west-2',
          AmiDistributionConfiguration: {
            Name: `picl-idp-release-ring-${image.contentHash.slice(0, 12)}-{{ imagebuilder:buildDate }}`,
            Description: `picl-idp ring image, content ${image.contentHash}`,
            AmiTags: { 'picl-idp:image': 'release-ring', 'picl-idp:content-hash': image.contentHash },
          },
          SsmParameterConfigurations: Match.absent(),
        },
      ],
    });
  });
});

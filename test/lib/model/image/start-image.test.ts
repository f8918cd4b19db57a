/** Tests how an instance's AMI and its release are resolved. */

import { describe, expect, test } from '@jest/globals';
import { imagesOf } from '../../../../lib/model/image/machine-image.ts';
import { type ImageSources, ringImage, serviceImage } from '../../../../lib/model/image/start-image.ts';
import { RELEASE_OF_SOURCES } from '../../../../lib/model/readable-settings.ts';
import { fixtureEnvironments } from '../../../fixtures/environments.ts';
import { LOADTEST, PROD, regionOf } from '../../../support/construct-stack.ts';

const { recordedImages: recorded, releases } = fixtureEnvironments();
const built = imagesOf({ folder: '/nowhere', contentHash: '0'.repeat(64) });
const sources: ImageSources = { built, recorded, releases };
const region = regionOf(PROD, 0);
const [ringNode] = region.ringNodes;
const [newest] = recorded.service;
if (ringNode === undefined || newest === undefined)
  throw new Error('the prod fixture needs a Cassandra node and a recorded image');

describe('a built image', () => {
  const image = serviceImage(sources, { environment: LOADTEST, region: regionOf(LOADTEST, 0) });

  test('is resolved through the SSM parameter that Image Builder writes', () =>
    expect(image.id).toBe(
      `{{resolve:ssm:/imagebuilder/picl-idp/loadtest/image/service/${built.service.contentHash}}}`,
    ));
});

describe('a recorded image', () => {
  test("is the region's newest AMI", () =>
    expect(serviceImage(sources, { environment: PROD, region })).toEqual({ id: newest.amis['us-east-1'] }));

  test('is the pinned AMI for a Cassandra node, even if a newer one exists', () => {
    const image = 'ami-0000000000000aaaa';
    const older = {
      contentHash: 'e'.repeat(64),
      owner: PROD.account,
      amis: { 'us-east-1': image },
      release: 'eeeeeeeeeeee',
    };
    const both = {
      ...sources,
      recorded: { ...recorded, ring: [...recorded.ring, older] },
      releases: { ...releases, eeeeeeeeeeee: RELEASE_OF_SOURCES },
    };
    expect(ringImage(both, { environment: PROD, ringNode: { ...ringNode, image } })).toEqual({
      id: image,
      release: RELEASE_OF_SOURCES,
    });
  });
});

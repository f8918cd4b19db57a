/** Defines the contents and content hashes of the service and Cassandra AMIs. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageKind } from '../../../regions/derived.ts';
import type { ProjectComponent } from '../../../regions/image-components.ts';
import type { ImagePatch } from '../../../regions/image-patch.ts';
import type { Environment } from '../../../regions/schema.ts';
import { PACKAGE_ROOT } from '../package-root.ts';
import { componentDocument, type Step } from './component-document.ts';
import { BASE_IMAGE, CADDY, CASSANDRA, NODE, ubuntuImage } from './pins.ts';

/** A built release of `app/`. */
export interface Release {
  readonly folder: string;
  /** The hash of all build inputs: 64 hexadecimal digits. */
  readonly contentHash: string;
  /** Changes the content hashes of the images, but not that of the release. @default - none */
  readonly imagePatch?: ImagePatch | undefined;
  /** The project's components, which run before the clean-up. They too change only the images' hashes. @default - none */
  readonly imageComponents?: readonly ProjectComponent[] | undefined;
}

interface ImageComponent {
  readonly name: string;
  /** The Image Builder component document. */
  readonly document: string;
  readonly takesRelease: boolean;
  /** SHA-256 of the document: 64 hexadecimal digits. */
  readonly contentHash: string;
}

/** All inputs that determine an image's contents. */
export interface MachineImage {
  readonly kind: ImageKind;
  /** The recipe's parent image. */
  readonly baseImage: string;
  readonly diskGiB: number;
  /** In execution order. */
  readonly components: readonly ImageComponent[];
  readonly release: Release;
  /**
   * Other AWS accounts that may launch the image. Sharing requires a different KMS key, so it changes the content hash.
   * @default - none
   */
  readonly sharedWith?: readonly string[];
  /** SHA-256 of the fields above: 64 hexadecimal digits. It identifies the image in names, tags and records. */
  readonly contentHash: string;
}

export type Images = Readonly<Record<ImageKind, MachineImage>>;

/**
 * Defines both images for a release. The `service` image contains every service, and user data selects which service
 * starts. The `ring` image is for Cassandra nodes, and contains Java, the Cassandra jars, Node and the release. There,
 * the release's code attaches the node's volume and IP address, configures Cassandra and reports its health.
 * @param root the folder with the build steps and the Node pins.
 */
export function imagesOf(release: Release, sharedWith: readonly string[] = [], root = PACKAGE_ROOT): Images {
  const imageOf = (kind: ImageKind) => machineImage(kind, release, sharedWith, root);
  return { service: imageOf('service'), ring: imageOf('ring') };
}

/**
 * The root volume size of the build instance, and therefore the minimum for instances launched from the image. Building
 * Caddy takes about 3 GB for a few minutes.
 */
const DISK_GIB = 12;

function machineImage(kind: ImageKind, release: Release, sharedWith: readonly string[], root: string): MachineImage {
  const components = listBuildSteps(kind, root).map((step) => {
    const document = componentDocument(step);
    return { name: step.name, document, takesRelease: step.takesRelease, contentHash: sha256(document) };
  });
  const sharing = sharedWith.length === 0 ? {} : { sharedWith };
  const { imagePatch, imageComponents = [] } = release;
  const hashInput = {
    kind,
    baseImage: imagePatch?.ubuntuDate === undefined ? BASE_IMAGE : ubuntuImage(imagePatch.ubuntuDate),
    diskGiB: DISK_GIB,
    components: components.map(({ name, contentHash }) => [name, contentHash]),
    release: release.contentHash,
    ...sharing,
    patchRequestedAt: imagePatch?.requestedAt,
    projectComponents: imageComponents.length === 0 ? undefined : imageComponents,
  };
  const { baseImage, diskGiB } = hashInput;
  return { kind, baseImage, diskGiB, components, release, ...sharing, contentHash: sha256(JSON.stringify(hashInput)) };
}

/** Returns an image's steps in execution order. */
function listBuildSteps(kind: ImageKind, root: string): readonly Step[] {
  const step = (name: string, overrides: Partial<Step> = {}): Step => {
    const script = readFileSync(join(root, 'lib/image/steps', `${name}.sh`), 'utf8');
    return { name, script, variables: {}, phase: 'build', takesRelease: false, ...overrides };
  };
  const { version, integrities } = NODE;
  const nodeVariables = {
    NODE_VERSION: version,
    NODE_INTEGRITY_ARM64: integrities.arm64,
    NODE_INTEGRITY_X64: integrities.x64,
  };
  const cassandraVariables = {
    CASSANDRA_VERSION: CASSANDRA.version,
    JOLOKIA_VERSION: CASSANDRA.jolokiaVersion,
    CASSANDRA_JARS_SHA256: CASSANDRA.jarsSha256,
  };
  const caddyVariables = { CADDY_VERSION: CADDY.version, GO_VERSION: CADDY.goVersion };
  const checkVariables = { IMAGE_KIND: kind, NODE_VERSION: version };
  return [
    step('base'),
    step('node', { variables: nodeVariables }),
    ...(kind === 'ring' ? [step('cassandra', { variables: cassandraVariables })] : []),
    step('release', { takesRelease: true }),
    kind === 'ring' ? step('ring') : step('service', { variables: caddyVariables }),
    step('clean-up'),
    step('check', {
      phase: 'test',
      variables: kind === 'ring' ? { ...checkVariables, CASSANDRA_VERSION: CASSANDRA.version } : checkVariables,
    }),
  ];
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/**
 * The name of the SSM parameter that holds the ID of an AMI baked during a deploy. Image Builder's service-linked role
 * can write only under `/imagebuilder/`. Names are limited to 1,011 characters (not verified on AWS).
 */
export function imageParameterName(environment: Pick<Environment, 'name'>, image: MachineImage): string {
  return `/imagebuilder/picl-idp/${environment.name}/image/${image.kind}/${image.contentHash}`;
}

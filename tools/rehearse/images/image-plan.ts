/**
 * Reads the build steps of each Image Builder recipe from an environment's templates, so that `npm run rehearse` can
 * build the images locally.
 */

import { createHash } from 'node:crypto';
import {
  type AssembledStack,
  asArray,
  asObject,
  type Properties,
  referredId,
  resourcesOf,
  type StackResource,
  type TemplateValue,
} from '../../../cli/topology/assembly.ts';

/** A supported Image Builder action. */
export type Action =
  | { readonly action: 'ExecuteBash'; readonly script: string; readonly secondsMax: number }
  /** `asset` is the hash of an asset in the cloud assembly. */
  | { readonly action: 'S3Download'; readonly asset: string; readonly destination: string };

export interface Step {
  /** A display name, such as `base` or `node`. */
  readonly name: string;
  /** `build` steps run in the image's root file system. `test` steps run in a container booted from the image. */
  readonly phase: 'build' | 'test';
  readonly actions: readonly Action[];
}

export interface ImagePlan {
  /** A display name: `service`, or `ring` for the Cassandra image. */
  readonly kind: string;
  /** The SSM parameters through which launch templates find the image. */
  readonly parameters: readonly string[];
  readonly steps: readonly Step[];
}

const IMAGE_RESOURCE_TYPE = 'AWS::ImageBuilder::Image';
/** Image Builder's default step timeout. */
const DEFAULT_STEP_TIMEOUT_SECONDS = 7_200;
const PHASES: Readonly<Record<string, Step['phase']>> = { build: 'build', validate: 'build', test: 'test' };

interface Document {
  readonly name: string;
  readonly phases: readonly { readonly name: string; readonly steps: readonly DocumentStep[] }[];
}
interface DocumentStep {
  readonly action: string;
  readonly timeoutSeconds?: number;
  readonly inputs: unknown;
}

/**
 * Returns one plan per distinct image. Identical images in several regions share a plan.
 * @throws RangeError if a document uses an unsupported feature.
 */
export function readImagePlans(stacks: readonly AssembledStack[]): readonly ImagePlan[] {
  const plans = resourcesOf(stacks, IMAGE_RESOURCE_TYPE).map(readImagePlan);
  return [...Map.groupBy(plans, ({ steps }) => JSON.stringify(steps)).values()].flatMap((identicalPlans) => {
    const [first] = identicalPlans;
    const parameters = [...new Set(identicalPlans.flatMap((plan) => plan.parameters))];
    return first === undefined ? [] : [{ ...first, parameters }];
  });
}

/**
 * Returns a cache key (64 hex digits) for the root file system after each step. Each key also covers all earlier steps.
 */
export function chainHashes(baseHash: string, steps: readonly Step[]): readonly string[] {
  const hashes: string[] = [];
  for (const step of steps) hashes.push(hashOf([hashes.at(-1) ?? baseHash, step]));
  return hashes;
}

export function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}

function readImagePlan(image: StackResource): ImagePlan {
  const { Properties: properties = {} } = image.resource;
  const recipe = referencedProperties(image, properties['ImageRecipeArn']);
  const distribution = referencedProperties(image, properties['DistributionConfigurationArn']);
  const parameters = asArray(distribution['Distributions'])
    .flatMap((regional) => asArray(asObject(regional)['SsmParameterConfigurations']))
    .map((configuration) => String(asObject(configuration)['ParameterName']));
  const steps = asArray(recipe['Components'])
    .map(asObject)
    .flatMap((component) => {
      const { Data: data } = referencedProperties(image, component['ComponentArn']);
      return readDocument(JSON.parse(String(data)), readParameterValues(component['Parameters']));
    });
  // A parameter name ends in /image/KIND/HASH.
  return { kind: parameters[0]?.split('/').at(-2) ?? image.id, parameters, steps };
}

function readDocument({ name, phases }: Document, values: ReadonlyMap<string, string>): readonly Step[] {
  const shortName = name.replace(/^picl-idp-/, '');
  return phases.map((phase) => {
    const localPhase = PHASES[phase.name];
    if (localPhase === undefined)
      throw new RangeError(`phase of ${name}: got ${phase.name}, allowed: build, validate, test`);
    return {
      name: shortName,
      phase: localPhase,
      actions: phase.steps.flatMap((step) => readActions(name, step, values)),
    };
  });
}

function readActions(
  document: string,
  { action, timeoutSeconds: secondsMax = DEFAULT_STEP_TIMEOUT_SECONDS, inputs }: DocumentStep,
  values: ReadonlyMap<string, string>,
): readonly Action[] {
  switch (action) {
    case 'ExecuteBash': {
      const { commands } = inputs as { commands: readonly string[] };
      return [{ action, script: commands.map((command) => substitute(command, values)).join('\n'), secondsMax }];
    }
    case 'S3Download':
      return (inputs as readonly { source: string; destination: string }[]).map(({ source, destination }) => ({
        action,
        asset: parseAssetHash(substitute(source, values)),
        destination: substitute(destination, values),
      }));
    default:
      throw new RangeError(`action of ${document}: got ${action}, allowed: ExecuteBash, S3Download`);
  }
}

/** Extracts an asset's hash from its S3 URL. The CDK uses the hash as the object name. */
function parseAssetHash(source: string): string {
  const [, hash] = /^s3:\/\/[^/]+\/([0-9a-f]{64})\.zip$/.exec(source) ?? [];
  if (hash === undefined) throw new RangeError(`download: got ${source}, expected an asset: s3://BUCKET/HASH.zip`);
  return hash;
}

/** Substitutes `{{ Name }}` parameters as Image Builder does. */
function substitute(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(/\{\{\s*([\w:.-]+)\s*\}\}/g, (_, name: string) => {
    const value = values.get(name);
    if (value === undefined) throw new RangeError(`{{ ${name} }}: the recipe gives no such parameter`);
    return value;
  });
}

function readParameterValues(parameters: TemplateValue | undefined): ReadonlyMap<string, string> {
  return new Map(
    asArray(parameters)
      .map(asObject)
      .map(({ Name: name, Value: value }) => [String(name), String(asArray(value)[0])]),
  );
}

/** Returns the properties of the resource that `value` references in the same template. */
function referencedProperties({ stack, id }: StackResource, value: TemplateValue | undefined): Properties {
  const resource = stack.template.Resources[referredId(value) ?? ''];
  if (resource === undefined) throw new RangeError(`${stack.name}/${id} refers to a resource that its template lacks`);
  return resource.Properties ?? {};
}

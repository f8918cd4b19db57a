/** Helpers for construct tests: an app with the real CDK context, test stacks, and template queries. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import type { AssembledStack } from '../../cli/topology/assembly.ts';
import type { StartImage } from '../../lib/model/image/start-image.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { fixtureEnvironment } from '../fixtures/environments.ts';

export interface Resource {
  readonly id: string;
  readonly Type: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary template properties
  readonly Properties: any;
  readonly DependsOn?: readonly string[];
  readonly DeletionPolicy?: string;
  readonly UpdateReplacePolicy?: string;
  // biome-ignore lint/suspicious/noExplicitAny: as above
  readonly UpdatePolicy?: any;
}

const context = { ...JSON.parse(readFileSync('cdk.json', 'utf8')).context, 'picl-idp:environment': '' };

export const [DEV, LOADTEST, PROD] = ['dev', 'loadtest', 'prod'].map(fixtureEnvironment) as [
  Environment,
  Environment,
  Environment,
];

/** An image that contains the release of the current sources. */
export const IMAGE: StartImage = { id: 'ami-00000000000000001' };

/** One directory per test file. The CDK would otherwise leave a temporary directory behind for each app. */
const assemblies = mkdtempSync(join(tmpdir(), 'picl-idp-assemblies-'));
afterAll(() => rmSync(assemblies, { recursive: true }));

/** @param outdir the cloud assembly directory. Defaults to a directory that is removed after the tests. */
export function emptyApp(outdir = mkdtempSync(join(assemblies, 'app-'))): App {
  // `npm run synth` already validates, and validation takes seconds per template.
  process.env['CDK_VALIDATION'] = 'false';
  return new App({ context, outdir, stackTraces: false, treeMetadata: false, analyticsReporting: false });
}

/**
 * Creates a stack in one region of an environment.
 * @param scope an app to share between several stacks.
 */
export function stackIn(environment: Environment, region: Region, scope = emptyApp()): Stack {
  return new Stack(scope, `${environment.name}-${region.name}-test`, {
    env: { account: environment.account, region: region.name },
  });
}

/** Returns an environment's region by index. */
export function regionOf(environment: Environment, index: number): Region {
  const region = environment.regions[index];
  if (region === undefined) throw new RangeError(`${environment.name} has no region ${index}`);
  return region;
}

/** Returns a stack's resources of one type, sorted by logical ID. */
export function resourcesIn(stack: Stack | AssembledStack, type: string): readonly Resource[] {
  const { Resources: resources } = Stack.isStack(stack) ? Template.fromStack(stack).toJSON() : stack.template;
  return Object.entries(resources as Readonly<Record<string, Omit<Resource, 'id'>>>)
    .filter(([, { Type }]) => Type === type)
    .map(([id, resource]) => ({ id, ...resource }))
    .sort((left, right) => left.id.localeCompare(right.id));
}

/** Returns the only resource with this type and logical ID prefix, or throws. */
export function onlyIn(stack: Stack | AssembledStack, type: string, idPrefix = ''): Resource {
  const [first, ...others] = resourcesIn(stack, type).filter(({ id }) => id.startsWith(idPrefix));
  if (first === undefined || others.length > 0) {
    throw new RangeError(`${type} ${idPrefix}: got ${others.length + (first === undefined ? 0 : 1)}, wanted 1`);
  }
  return first;
}

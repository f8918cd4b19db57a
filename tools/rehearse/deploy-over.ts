/** Deploys templates over those of a running rehearsal, from outside of its room: their images first, since packages come from the network. */

import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { readAssembly, stacksOf } from '../../operator/assembly.ts';
import { ask } from './console/client.ts';
import type { Status } from './console/protocol.ts';
import { prepareImages } from './images/images.ts';
import { IMAGES } from './start.ts';

/** Not `cdk.out`, which would be root's from then on. */
const WORKING_TREE = '.cache/rehearsal/cdk.out';

export interface DeployOptions {
  /** A folder of templates. @default - those of the working tree, synthesized now */
  readonly assembly?: string;
  /** @default - all regions, one after the other */
  readonly region?: string;
}

/** Ends when every machine that changed was replaced. @throws Error with what went back to the templates before, and why */
export async function deployOver(
  { assembly: folder, region }: DeployOptions,
  say: (line: string) => void,
): Promise<void> {
  const { environment } = (await ask({ command: 'status' }, say)) as Status;
  const assembly = resolve(folder ?? synthesize());
  const stacks = stacksOf(readAssembly(assembly), environment);
  const regions = [...new Set(stacks.map((stack) => stack.region))];
  if (region !== undefined && !regions.includes(region)) {
    throw new RangeError(`--region: got "${region}", allowed: ${regions.join(', ')}`);
  }
  const images = await prepareImages(stacks, { assembly, folder: IMAGES, onProgress: say });
  await ask({ command: 'deploy', assembly, region, images: Object.fromEntries(images) }, say);
}

function synthesize(): string {
  const command = [...process.execArgv, resolve(import.meta.dirname, '../synth.ts'), '--output', WORKING_TREE];
  const { status } = spawnSync(process.execPath, command, { stdio: ['ignore', 'ignore', 'inherit'] });
  if (status !== 0) throw new Error('the working tree has no templates: nothing was deployed');
  return WORKING_TREE;
}

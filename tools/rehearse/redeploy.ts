/**
 * Implements `npm run rehearse -- deploy`, which deploys new templates to a running rehearsal (the local emulation of
 * AWS). This process builds the images first, because the rehearsal has no internet access.
 */

import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { findMysqld } from '../../cli/mysql/mysqld.ts';
import { readAssembly, stacksOf } from '../../cli/topology/assembly.ts';
import { hasAurora } from '../../cli/topology/stores.ts';
import { sendConsoleRequest } from './console/client.ts';
import type { Status } from './console/protocol.ts';
import { prepareImages } from './images/images.ts';
import { IMAGE_CACHE } from './start.ts';

/**
 * The directory into which the working tree is synthesized. This command runs as root, so using `cdk.out` would leave
 * root-owned files there.
 */
const SYNTH_OUTPUT_DIRECTORY = '.cache/rehearsal/cdk.out';

export interface DeployOptions {
  /** A cloud assembly directory. @default - the working tree is synthesized */
  readonly assembly?: string;
  /** @default - all regions, sequentially */
  readonly region?: string;
  /** @default - all layers */
  readonly layer?: string;
  /** Runs `cdk deploy` instead of `picl-idp deploy`, as `region` and `layer` also do. */
  readonly cdk?: boolean;
}

/**
 * Resolves when all changed instances have been replaced.
 * @param options passed to the deploy command.
 * @throws Error with the command's last output.
 */
export async function redeploy(
  { assembly: folder, region, layer, cdk }: DeployOptions,
  options: string[],
  report: (line: string) => void,
): Promise<void> {
  const usesCdk = cdk === true || region !== undefined || layer !== undefined;
  if (options.includes('--rollback')) {
    if (usesCdk) throw new RangeError('--rollback: cannot be combined with --cdk, --region or --layer');
    await sendConsoleRequest({ command: 'deploy', options, images: {} }, report);
    return;
  }
  const { environment } = (await sendConsoleRequest({ command: 'status' }, report)) as Status;
  const assembly = resolve(folder ?? synthesize());
  const stacks = stacksOf(readAssembly(assembly), environment);
  const regions = [...new Set(stacks.map((stack) => stack.region))];
  if (region !== undefined && !regions.includes(region)) {
    throw new RangeError(`--region: got "${region}", allowed: ${regions.join(', ')}`);
  }
  const layers = [...new Set(stacks.map((stack) => stack.layer))];
  if (layer !== undefined && !layers.includes(layer))
    throw new RangeError(`--layer: got "${layer}", allowed: ${layers.join(', ')}`);
  const chosen = stacks.filter(
    (stack) => stack.region === (region ?? stack.region) && stack.layer === (layer ?? stack.layer),
  );
  if (chosen.length === 0) return report(`${region} has no ${layer} stack`);
  if (hasAurora(stacks)) await findMysqld();
  const images = await prepareImages(stacks, { assembly, folder: IMAGE_CACHE, onProgress: report });
  const selection = usesCdk
    ? { stacks: chosen.map(({ name }) => name), options }
    : { options: ['--defer-restarts', ...options] };
  await sendConsoleRequest({ command: 'deploy', assembly, images: Object.fromEntries(images), ...selection }, report);
}

function synthesize(): string {
  const command = [
    ...process.execArgv,
    resolve(import.meta.dirname, '../../cli/picl-idp.ts'),
    'synth',
    '--output',
    SYNTH_OUTPUT_DIRECTORY,
  ];
  const { status } = spawnSync(process.execPath, command, { stdio: ['ignore', 'ignore', 'inherit'] });
  if (status !== 0) throw new Error('synthesizing the working tree failed: nothing was deployed');
  return SYNTH_OUTPUT_DIRECTORY;
}

/**
 * Resolves the load test's `--target` option. The value is a URL, an environment name, `box` (a local single-host
 * deployment) or `rehearsal` (the local emulation of AWS).
 */

import { parseServiceUrl } from '../../../app/cli/options.ts';
import { regionalName } from '../../../lib/model/names.ts';
import { loadEnvironmentsWithoutImages } from '../../../regions/environments.ts';
import { environmentTarget } from './environment.ts';
import { type BoxOptions, boxTarget, urlTarget } from './local.ts';
import { rehearsalTarget } from './rehearsal.ts';
import type { Target } from './target.ts';

interface TargetOptions extends BoxOptions {
  readonly mailUrl?: string;
  readonly allowRemote: boolean;
}

/** @throws Error that lists the allowed values if `text` is not a known target. */
export async function chooseTarget(text: string, options: TargetOptions): Promise<Target> {
  const { mailUrl, allowRemote, store, https, fill, separateProcesses } = options;
  const boxOptions = Object.entries({ store, https, fill, 'separate-processes': separateProcesses });
  const [boxOption] = boxOptions.find(([, value]) => value !== undefined) ?? [];
  if (boxOption !== undefined && text !== 'box') throw new Error(`--${boxOption} needs --target box, got "${text}"`);
  if (/^https?:$/.test(URL.parse(text)?.protocol ?? ''))
    return urlTarget(parseServiceUrl(text), { mailUrl, isAllowed: (host) => allowRemote || isDisposable(host) });
  if (mailUrl !== undefined) throw new Error(`--mail-url needs a URL as the target, got "${text}"`);
  if (text === 'box') return boxTarget(options);
  if (text === 'rehearsal') return rehearsalTarget();
  const environments = loadEnvironmentsWithoutImages();
  const environment = environments.find(({ name }) => name === text);
  if (environment !== undefined) return environmentTarget(environment);
  const disposableNames = environments.filter(({ keepsData }) => !keepsData).map(({ name }) => name);
  throw new Error(
    `--target: got "${text}", allowed: ${['box', 'rehearsal', ...disposableNames].join(', ')}, or an http or https URL`,
  );
}

/** Returns whether `host` is a public DNS name of a disposable environment (`keepsData: false`). */
function isDisposable(host: string): boolean {
  return loadEnvironmentsWithoutImages().some(
    ({ keepsData, accountsName, tokensName, regions }) =>
      !keepsData &&
      [accountsName, tokensName].some(
        (name) => name === host || regions.some((region) => regionalName(name, region) === host),
      ),
  );
}

/** Runs a project's CDK app directly, because starting the CDK CLI takes longer than the synthesis itself. */

import { spawnSync } from 'node:child_process';
import { delimiter, dirname, join, resolve } from 'node:path';
import { BUNDLE_OUR_STACKS } from '../../lib/model/app-protocol.ts';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { isClone, readOptionalJson } from './root.ts';

/** Longer than the launcher's limit, so that the launcher stops a clone's app itself. */
const TIMEOUT_MS = 330_000;
const OUTPUT_BYTES_MAX = 64_000_000;

/** Makes a project's app skip the bundling of its other stacks, and leave its findings to `judgeValidationReport`. */
const WITHOUT_OTHER_STACKS = {
  'aws:cdk:bundling-stacks': [],
  [BUNDLE_OUR_STACKS]: true,
  '@aws-cdk/core:failSynthOnValidationErrors': false,
};

/** Synthesis failed. The cause has already been printed. */
export class SynthesisFailed extends Error {
  override readonly name = 'SynthesisFailed';
}

type Context = Readonly<Record<string, unknown>>;

/** The fields of cdk.json that become context. */
interface Settings {
  readonly context?: Context;
  readonly pathMetadata?: boolean;
  readonly assetMetadata?: boolean;
  readonly versionReporting?: boolean;
}

interface AppResult {
  readonly succeeded: boolean;
  /** The app's warnings and errors. After a failure this includes its stdout, where `tsc` reports. */
  readonly messages: string;
}

/**
 * Runs the `build` and `app` commands of the cdk.json in `root`.
 * @param output the folder for the cloud assembly.
 * @param extraContext overrides the project's context.
 */
export function runApp(
  root: string,
  output: string,
  variables: NodeJS.ProcessEnv = {},
  extraContext: Context = {},
): AppResult {
  const settings = readOptionalJson(join(root, 'cdk.json'));
  const { app, build } = settings;
  if (typeof app !== 'string')
    return { succeeded: false, messages: `app in cdk.json: got ${JSON.stringify(app)}, allowed: a command\n` };
  const cachedContext = readOptionalJson(join(root, 'cdk.context.json'));
  const context = { ...contextOf(settings, cachedContext), ...(isClone(root) ? {} : WITHOUT_OTHER_STACKS) };
  const command = typeof build === 'string' ? `${build} && ${app}` : app;
  const { status, stdout, stderr, error } = spawnSync(command, {
    cwd: root,
    shell: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
    maxBuffer: OUTPUT_BYTES_MAX,
    env: {
      ...process.env,
      ...variables,
      PATH: [join(root, 'node_modules/.bin'), dirname(process.execPath), process.env['PATH']].join(delimiter),
      // The CDK sorts tags and dependencies by the rules of the user's language, which would change the snapshots.
      LC_ALL: 'C',
      CDK_OUTDIR: resolve(output),
      CDK_CONTEXT_JSON: JSON.stringify({ ...context, ...extraContext }),
      // The CDK would let the file that this names override the context.
      CONTEXT_OVERFLOW_LOCATION_ENV: undefined,
    },
  });
  if (error !== undefined) return { succeeded: false, messages: `"${command}" did not finish: ${error.message}\n` };
  return { succeeded: status === 0, messages: status === 0 ? String(stderr) : `${stdout}${stderr}` };
}

/** The context that the CDK CLI passes to the app. That of `~/.cdk.json` is left out, because reviewers lack it. */
function contextOf(settings: Settings, cachedContext: Context): Context {
  const { context = {}, pathMetadata = true, assetMetadata = true, versionReporting = true } = settings;
  return {
    ...mergeDeep(cachedContext, context),
    ...(pathMetadata ? { 'aws:cdk:enable-path-metadata': true } : {}),
    ...(assetMetadata ? { 'aws:cdk:enable-asset-metadata': true } : {}),
    // This adds a metadata resource. Without it, the empty stack of `cdk init` fails validation.
    'aws:cdk:version-reporting': versionReporting,
    // The commands need all environments, even if the project selects one for the CDK CLI.
    [ENVIRONMENT_TAG]: '',
  };
}

function mergeDeep(base: Context, overrides: Context): Context {
  const merged = { ...base };
  for (const [key, value] of Object.entries(overrides)) {
    const baseValue = base[key];
    merged[key] = isObject(baseValue) && isObject(value) ? mergeDeep(baseValue, value) : value;
  }
  return merged;
}

function isObject(value: unknown): value is Context {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

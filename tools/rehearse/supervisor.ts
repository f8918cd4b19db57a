/**
 * The main process of a rehearsal (the local emulation of AWS). It runs in the sandbox that `start.ts` creates, deploys
 * the environment, and then serves the subcommands of `npm run rehearse`.
 */

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { explain } from '../../app/platform/text/explain.ts';
import { readAssembly, stacksOf } from '../../cli/topology/assembly.ts';
import { servingRegions } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import { createCommands } from './console/commands.ts';
import { SOCKET, type Status } from './console/protocol.ts';
import { renderProgress, renderStatus } from './console/render-status.ts';
import { serveConsole } from './console/server.ts';
import { createStartupSteps } from './first-start.ts';
import { openRehearsal } from './rehearsal.ts';
import { SHARED_FOLDER } from './sandbox.ts';

const PROGRESS_INTERVAL_MS = 10_000;

const { values: options } = parseArgs({
  options: {
    environment: { type: 'string', default: 'loadtest' },
    assembly: { type: 'string', default: 'cdk.out' },
    /** A JSON object that maps SSM parameter names to image directories. */
    images: { type: 'string', default: '{}' },
    /** The directory for volumes. */
    folder: { type: 'string', default: '' },
    /** If set, services run only in this region. */
    only: { type: 'string' },
    checkout: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});

/** Seconds since the process started. */
const elapsedSeconds = () => Math.round(performance.now() / 1000);
const report = (line: string) =>
  process.stdout.write(
    options.json ? `${JSON.stringify({ seconds: elapsedSeconds(), line })}\n` : `${formatElapsed()}  ${line}\n`,
  );
const formatElapsed = () => `${Math.floor(elapsedSeconds() / 60)}:${String(elapsedSeconds() % 60).padStart(2, '0')}`;

const shutdown = Promise.withResolvers<void>();
let isShuttingDown = false;
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
  process.on(signal, () => {
    isShuttingDown = true;
    shutdown.resolve();
  });
}

const stacksToDeploy = stacksOf(readAssembly(options.assembly), options.environment);
const environment = loadEnvironment(options.environment);
const images = new Map(Object.entries(JSON.parse(options.images) as Record<string, string>));
const rehearsal = await openRehearsal({
  environment,
  stacks: stacksToDeploy,
  images,
  folder: options.folder,
  only: options.only,
});

let currentStepName: string | undefined;
let isReady = false;
const commands = createCommands({
  rehearsal,
  environment,
  images,
  only: options.only,
  progress: () => ({ isReady, step: currentStepName }),
});
const server = serveConsole(join(SHARED_FOLDER, SOCKET), commands);
const status = async () => (await commands({ command: 'status' }, report)) as Status;
let lastProgress = renderProgress([]);
const progressTimer = setInterval(async () => {
  const progressLine = renderProgress((await status()).machines);
  if (progressLine !== lastProgress) report(`  ${progressLine}`);
  lastProgress = progressLine;
}, PROGRESS_INTERVAL_MS);
try {
  for (const startupStep of createStartupSteps(rehearsal, options)) {
    currentStepName = startupStep.name;
    report(`$ ${startupStep.name}`);
    await Promise.race([startupStep.run((line) => report(`  ${line}`)), shutdown.promise]);
    if (isShuttingDown) break;
  }
  if (!isShuttingDown) {
    currentStepName = undefined;
    isReady = true;
    if (!options.json) console.log(['', ...renderStatus(await status()), '', ...usageHints(), ''].join('\n'));
    report('ready');
  }
} catch (error) {
  // Leave everything running for debugging.
  report(`FAULT in ${currentStepName}: ${explain(error)}`);
}
clearInterval(progressTimer);
await shutdown.promise;
report('ends');
server.close();
await rehearsal.close();
process.exit();

function usageHints(): readonly string[] {
  const regions = options.only === undefined ? servingRegions(environment).map(({ name }) => name) : [options.only];
  return [
    'In another terminal, as root:',
    ...regions.map((region) => `  npm run rehearse -- sign-up ${region}`),
    '  npm run rehearse -- --help',
    'Press Ctrl-C here to stop the rehearsal.',
  ];
}

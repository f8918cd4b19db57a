/**
 * The main process of a rehearsal (the local emulation of AWS). It runs in the sandbox that `start.ts` creates, deploys
 * the environment, and then serves the subcommands of `npm run rehearse`.
 */

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { explain } from '../../app/cli/explain.ts';
import { readAssembly, stacksOf } from '../../cli/assembly.ts';
import { servingRegions } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import { createCommands } from './console/commands.ts';
import { SOCKET, type Status } from './console/protocol.ts';
import { renderProgress, renderStatus } from './console/render-status.ts';
import { serveConsole } from './console/server.ts';
import { firstStart } from './first-start.ts';
import { openRehearsal } from './rehearsal.ts';
import { SHARED_FOLDER } from './sandbox.ts';

const PROGRESS_INTERVAL_MS = 10_000;

const { values } = parseArgs({
  options: {
    environment: { type: 'string', default: 'loadtest' },
    assembly: { type: 'string', default: 'cdk.out' },
    /** A JSON object that maps SSM parameter names to image directories. */
    images: { type: 'string', default: '{}' },
    /** The directory for volumes. */
    folder: { type: 'string', default: '' },
    /** If set, services run only in this region. */
    only: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});

/** Seconds since the process started. */
const elapsed = () => Math.round(performance.now() / 1000);
const say = (line: string) =>
  process.stdout.write(values.json ? `${JSON.stringify({ seconds: elapsed(), line })}\n` : `${clock()}  ${line}\n`);
const clock = () => `${Math.floor(elapsed() / 60)}:${String(elapsed() % 60).padStart(2, '0')}`;

const shutdown = Promise.withResolvers<void>();
let isShuttingDown = false;
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
  process.on(signal, () => {
    isShuttingDown = true;
    shutdown.resolve();
  });
}

const stacksIn = (assembly: string) => stacksOf(readAssembly(assembly), values.environment);
const wanted = stacksIn(values.assembly);
const environment = loadEnvironment(values.environment);
const images = new Map(Object.entries(JSON.parse(values.images) as Record<string, string>));
const rehearsal = await openRehearsal({
  environment,
  stacks: wanted,
  images,
  folder: values.folder,
  only: values.only,
});

let step: string | undefined;
let isReady = false;
const commands = createCommands({ rehearsal, environment, images, stacksIn, progress: () => ({ isReady, step }) });
const server = serveConsole(join(SHARED_FOLDER, SOCKET), commands);
const status = async () => (await commands({ command: 'status' }, say)) as Status;
let lastProgress = renderProgress([]);
const progressTimer = setInterval(async () => {
  const count = renderProgress((await status()).machines);
  if (count !== lastProgress) say(`  ${count}`);
  lastProgress = count;
}, PROGRESS_INTERVAL_MS);
try {
  const steps = firstStart(rehearsal, {
    environment,
    wanted,
    assembly: values.assembly,
    folder: values.folder,
    only: values.only,
  });
  for (const one of steps) {
    step = one.name;
    say(`$ ${one.name}`);
    await Promise.race([one.run((line) => say(`  ${line}`)), shutdown.promise]);
    if (isShuttingDown) break;
  }
  if (!isShuttingDown) {
    step = undefined;
    isReady = true;
    if (!values.json) console.log(['', ...renderStatus(await status()), '', ...usageHints(), ''].join('\n'));
    say('ready');
  }
} catch (error) {
  // Leave everything running for debugging.
  say(`FAULT in ${step}: ${explain(error)}`);
}
clearInterval(progressTimer);
await shutdown.promise;
say('ends');
server.close();
await rehearsal.close();
process.exit();

function usageHints(): readonly string[] {
  const regions = values.only === undefined ? servingRegions(environment).map(({ name }) => name) : [values.only];
  return [
    'In another terminal, as root:',
    ...regions.map((region) => `  npm run rehearse -- sign-up ${region}`),
    '  npm run rehearse -- --help',
    'Press Ctrl-C here to stop the rehearsal.',
  ];
}

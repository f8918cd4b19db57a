/** The first process of a rehearsal's room: brings the environment up, and does what the console asks. */

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { explain } from '../../app/operator/explain.ts';
import { readAssembly, stacksOf } from '../../operator/assembly.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import { createCommands } from './console/commands.ts';
import { SOCKET } from './console/protocol.ts';
import { serveConsole } from './console/server.ts';
import { firstStart, STEPS_WITHOUT_RING } from './first-start.ts';
import { openRehearsal } from './rehearsal.ts';
import { SHARED_FOLDER } from './room.ts';
import { ofRegion } from './stacks.ts';

const { values } = parseArgs({
  options: {
    environment: { type: 'string', default: 'loadtest' },
    assembly: { type: 'string', default: 'cdk.out' },
    /** Root folders of the images, as JSON: by the parameter that launch templates resolve. */
    images: { type: 'string', default: '{}' },
    /** Only this region, without its ring: its services answer whatever needs no store. For tests of what happens to machines. */
    'without-ring': { type: 'string' },
    /** Where volumes lie. */
    folder: { type: 'string', default: '' },
    /** The only region whose services run. */
    only: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});

/** Seconds since the beginning. */
const elapsed = () => Math.round(performance.now() / 1000);
const say = (line: string) =>
  process.stdout.write(values.json ? `${JSON.stringify({ seconds: elapsed(), line })}\n` : `${clock()}  ${line}\n`);
const clock = () => `${Math.floor(elapsed() / 60)}:${String(elapsed() % 60).padStart(2, '0')}`;

// The first process of a room gets no signal that it does not ask for.
const ended = Promise.withResolvers<void>();
let isEnding = false;
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
  process.on(signal, () => {
    isEnding = true;
    ended.resolve();
  });
}

const stacksIn = (assembly: string) => {
  const all = stacksOf(readAssembly(assembly), values.environment);
  return values['without-ring'] === undefined ? all : ofRegion(all, values['without-ring']);
};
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
const server = serveConsole(
  join(SHARED_FOLDER, SOCKET),
  createCommands({ rehearsal, environment, images, stacksIn, progress: () => ({ isReady, step }) }),
);
try {
  const steps = firstStart(rehearsal, {
    environment,
    wanted,
    assembly: values.assembly,
    folder: values.folder,
    only: values.only,
  });
  for (const one of values['without-ring'] === undefined ? steps : steps.slice(0, STEPS_WITHOUT_RING)) {
    step = one.name;
    say(`$ ${one.name}`);
    await Promise.race([one.run((line) => say(`  ${line}`)), ended.promise]);
    if (isEnding) break;
  }
  if (!isEnding) {
    step = undefined;
    isReady = true;
    say('ready');
  }
} catch (error) {
  // What runs stays, to be looked into.
  say(`FAULT in ${step}: ${explain(error)}`);
}
await ended.promise;
say('ends');
server.close();
await rehearsal.close();
process.exit();

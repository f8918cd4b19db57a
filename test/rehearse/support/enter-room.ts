/** Opens the room of a small world, and asks it from outside. */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { readAssembly, stacksOf } from '../../../operator/assembly.ts';
import { prepareImages } from '../../../tools/rehearse/images/images.ts';
import type { SmallRoom } from './small-room.ts';

/** For the time limit of the `beforeAll` that asks for it: packages are downloaded for a first one. */
export const IMAGE_MS_MAX = 900_000;
const ASSEMBLY = 'cdk.out';

/** The folder of the root file system that services have, made when it is not there yet. Nobody may write there. Needs `npm run synth`. */
export async function serviceImage(): Promise<string> {
  const images = await prepareImages(stacksOf(readAssembly(ASSEMBLY), 'loadtest'), {
    assembly: ASSEMBLY,
    folder: '.cache/rehearsal/images',
    onProgress: (line) => process.stderr.write(`${line}\n`),
  });
  const found = [...images].find(([parameter]) => parameter.includes('/image/service/'));
  if (found === undefined) throw new Error(`no image is for services: ${[...images.keys()].join(', ')}`);
  return found[1];
}

/** @param folder on disk; inside, it is `/run/rehearsal`. */
export function enterRoom({ image, folder }: { readonly image: string; readonly folder: string }): SmallRoom {
  const program = [
    '--disable-warning=ExperimentalWarning',
    'test/rehearse/support/small-room.ts',
    image,
    '/run/rehearsal',
  ];
  const child = spawn('tools/rehearse/room.sh', [folder, process.execPath, ...program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  // A room that has ended is told of by the question that it does not answer.
  child.stdin.on('error', () => undefined);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const ask =
    (method: string) =>
    async (...parameters: readonly unknown[]) => {
      child.stdin.write(`${JSON.stringify({ method, parameters })}\n`);
      const { value, done } = await lines.next();
      if (done) throw new Error(`the room ended before it answered ${method}`);
      const { result, fault } = JSON.parse(value) as { result?: unknown; fault?: string };
      if (fault !== undefined) throw new Error(fault);
      return result;
    };
  return new Proxy({}, { get: (_, method) => ask(String(method)) }) as SmallRoom;
}

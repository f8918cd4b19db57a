/** Starts `small-sandbox.ts` in a sandbox and returns an RPC client for it. */

import { execFileSync, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { readAssembly, stacksOf } from '../../../../cli/topology/assembly.ts';
import { prepareImages } from '../../../../tools/rehearse/images/images.ts';
import type { SmallSandbox } from './small-sandbox.ts';

/** The `beforeAll` timeout for building the image. The first build downloads packages. */
export const IMAGE_TIMEOUT_MS = 900_000;
const ASSEMBLY = '.build/cdk.small-sandbox.out';

/** Returns the read-only root file system of the service image, building it if necessary. */
export async function serviceImage(): Promise<string> {
  execFileSync(process.execPath, ['cli/picl-idp.ts', 'synth', '--output', ASSEMBLY]);
  const images = await prepareImages(stacksOf(readAssembly(ASSEMBLY), 'loadtest'), {
    assembly: ASSEMBLY,
    folder: '.cache/rehearsal/images',
    onProgress: (line) => process.stderr.write(`${line}\n`),
  });
  const found = [...images].find(([parameter]) => parameter.includes('/image/service/'));
  if (found === undefined) throw new Error(`no service image among: ${[...images.keys()].join(', ')}`);
  return found[1];
}

/** @param folder a directory on disk, which is mounted at `/run/rehearsal` in the sandbox. */
export function startSmallSandbox({
  image,
  folder,
}: {
  readonly image: string;
  readonly folder: string;
}): SmallSandbox {
  const program = ['test/tools/rehearse/support/small-sandbox.ts', image, '/run/rehearsal'];
  const child = spawn('tools/rehearse/sandbox.sh', [folder, process.execPath, ...program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  // If the sandbox has exited, the pending call reports it.
  child.stdin.on('error', () => undefined);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const remoteMethod =
    (method: string) =>
    async (...parameters: readonly unknown[]) => {
      child.stdin.write(`${JSON.stringify({ method, parameters })}\n`);
      const { value, done } = await lines.next();
      if (done) throw new Error(`the sandbox exited before responding to ${method}`);
      const { result, fault } = JSON.parse(value) as { result?: unknown; fault?: string };
      if (fault !== undefined) throw new Error(fault);
      return result;
    };
  return new Proxy({}, { get: (_, method) => remoteMethod(String(method)) }) as SmallSandbox;
}

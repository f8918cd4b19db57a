/**
 * The sandbox program of the instance tests. It runs a minimal environment, controlled by JSON lines on stdin.
 * Usage: small-sandbox.ts IMAGE FOLDER
 */

import { createInterface } from 'node:readline';
import type { TargetHealth } from '../../../../tools/rehearse/types.ts';
import { startSmallEnvironment } from './small-environment.ts';

/** The methods that a test can call remotely. */
export interface SmallSandbox {
  running(): Promise<
    readonly { readonly name: string; readonly instanceId: string; readonly addresses: readonly string[] }[]
  >;
  /** @returns the output of a command on an instance, regardless of its exit code. */
  run(name: string, command: string): Promise<string>;
  kill(name: string): Promise<void>;
  stop(name: string): Promise<void>;
  start(name: string): Promise<void>;
  call(service: string, operation: string, parameters: object): Promise<unknown>;
  setHealth(health: readonly TargetHealth[]): Promise<void>;
  /** Shuts down all instances and exits. */
  close(): Promise<void>;
}

const RUN_SECONDS_MAX = 30;
const [image = '', folder = ''] = process.argv.slice(2);
const { machines, call, setHealth } = await startSmallEnvironment({ image, folder });

const sandbox: SmallSandbox = {
  running: async () =>
    machines.running.map(({ name, instanceId, links }) => ({
      name,
      instanceId,
      addresses: links.map((one) => one.address),
    })),
  run: async (name, command) => {
    const machine = machines.running.find((one) => one.name === name);
    if (machine === undefined) return `${name} is not running`;
    const ended = await machines.run(machine.instanceId, command, RUN_SECONDS_MAX).catch((error: unknown) => {
      // The instance exists but is still booting.
      if (error instanceof RangeError) return { stdout: '', stderr: error.message };
      throw error;
    });
    return `${ended.stdout}${ended.stderr}`.trim();
  },
  kill: machines.kill,
  stop: machines.stop,
  start: machines.start,
  call,
  setHealth: async (health) => setHealth(health),
  close: machines.close,
};

for await (const line of createInterface({ input: process.stdin })) {
  const { method, parameters } = JSON.parse(line) as { method: keyof SmallSandbox; parameters: readonly unknown[] };
  const work = sandbox[method] as (...parameters: readonly unknown[]) => Promise<unknown>;
  const response = await work(...parameters).then(
    (result) => ({ result: result ?? null }),
    (error: unknown) => ({ fault: String(error) }),
  );
  process.stdout.write(`${JSON.stringify(response)}\n`);
  if (method === 'close') process.exit();
}

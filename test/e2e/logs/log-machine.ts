/** A simulated instance with log-writing processes and a real log agent. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { readSegments } from '../../../app/host/log-agent/segments.ts';
import { superviseAgent } from '../../../app/host/log-agent/stalled-agent.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { type Agent, makeFolders, startAgent, type TestCa } from '../../../tools/rigs/log-agent.ts';

/** Shifts the clock so that a stalled agent is restarted after 30 seconds instead of the log cleaner's ten minutes. */
const CLOCK_SHIFT_MS = 570_000;
/** The log cleaner's five minutes, shortened in the same proportion. */
const CLEANER_INTERVAL_MS = 15_000;
const log = createLogger({ service: 'machine', level: 'silent' });

interface LogMachineOptions {
  readonly name: string;
  readonly folder: string;
  readonly authority: TestCa;
  /** The load balancer's port. */
  readonly port: number;
}

export interface LogMachine {
  /** Starts the agent, and restarts it whenever it exits or stalls with unsent lines. */
  startAgent(): Promise<void>;
  endAgent(signal: 'SIGTERM' | 'SIGKILL'): Promise<void>;
  /** Deletes the agent's read offsets, so that it resends everything after its next start. */
  forgetPositions(): void;
  /** Runs a process that writes lines to a new segment file. Resolves when the process exits. */
  writeLines(lines: number, characters: number): Promise<void>;
  /** Ids of all lines that `writeLines` wrote. */
  writtenIds(): readonly string[];
  unsentBytes(): Promise<number>;
}

export async function makeLogMachine({ name, folder, authority, port }: LogMachineOptions): Promise<LogMachine> {
  const folders = makeFolders(folder);
  const secret = await authority.writeAgentSecret(folder);
  const service = join(folders.segments, 'webhead');
  mkdirSync(service);
  let running: Promise<Agent> | undefined;
  const keepRunning = async (): Promise<void> => {
    const started = startAgent({ folders, secret, port, machine: name });
    running = started;
    const agent = await started;
    void agent.ended.then(async () => {
      if (running !== started) return;
      // Like systemd, kill the remaining processes when the main process exits.
      await agent.end('SIGKILL');
      if (running === started) await keepRunning();
    });
  };
  let cleanerTimer: NodeJS.Timeout | undefined;
  const supervise = () => superviseAgent({ folders, log, now: () => Date.now() + CLOCK_SHIFT_MS });
  return {
    startAgent: async () => {
      await keepRunning();
      // Ignore errors, because the agent may exit during the check.
      cleanerTimer = setInterval(() => void supervise().catch(() => undefined), CLEANER_INTERVAL_MS);
    },
    endAgent: async (signal) => {
      clearInterval(cleanerTimer);
      const ending = running;
      running = undefined;
      await (await ending)?.end(signal);
    },
    forgetPositions: () => {
      for (const file of readdirSync(folders.positions)) rmSync(join(folders.positions, file));
    },
    writeLines: async (lines, characters) => {
      const program = ['test/e2e/logs/line-writer.ts'];
      const writer = spawn(process.execPath, [...program, String(lines), String(characters)], {
        env: { ...process.env, LOGS_DIRECTORY: service },
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      const [code] = await once(writer, 'exit');
      if (code !== 0) throw new Error(`the line writer exited with code ${code}`);
    },
    writtenIds: () =>
      readdirSync(service).flatMap((file) =>
        readFileSync(join(service, file), 'utf8')
          .split('\n')
          .filter(Boolean)
          .map((line) => JSON.parse(line).id),
      ),
    unsentBytes: async () =>
      (await readSegments(folders)).reduce((sum, { bytes, sentBytes }) => sum + bytes - sentBytes, 0),
  };
}

/**
 * Log and console output of the box (the single-host deployment). Logs go to systemd's logs directory if there is one.
 * Otherwise they go to the data folder and to stderr, pretty-printed on a terminal and as JSON lines elsewhere. A
 * terminal does not get the routine lines of the start.
 */

import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import { createLineSplitter } from '../../platform/log/line-splitter.ts';
import { createLogger, type Log, logsFolder } from '../../platform/log/log.ts';
import { BOX_LOGS_FOLDER } from '../../platform/log/log-segments.ts';
import { createRotatingLog } from './rotating-log.ts';

/**
 * How long to wait for the last output of child processes. Without a limit, a grandchild process that keeps a pipe open
 * would block the shutdown.
 */
const FLUSH_TIMEOUT_MS = 1000;
const INFO_LINE_START = '{"level":30,';
/** The metrics of each minute, and the lines of webhead workers that start after the first. */
const ROUTINE_MESSAGE = /"msg":"(figures|listening|a worker is listening)"}$/;

export interface Output {
  readonly log: Log;
  /** Creates the logger of a service in this process. */
  createLog(service: string): Log;
  /** From now on, a terminal also gets informational lines. */
  endStartup(): void;
  /** Copies a child process's output stream to the log. */
  readonly follow: (stream: Readable) => void;
  /** Resolves when the remaining output of all child processes has been read. */
  ended(): Promise<void>;
}

export async function openOutput(dataFolder: string): Promise<Output> {
  // An unhandled write error would end the process once the reader of a pipe exits. The log files still work then.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  const systemdLogsFolder = logsFolder();
  const printer = systemdLogsFolder === undefined ? await openPrinter() : undefined;
  const append = createRotatingLog({
    folder: systemdLogsFolder ?? join(dataFolder, BOX_LOGS_FOLDER),
    onDropped: (lostLines) => log.error({ lostLines }, 'log lines were dropped because they could not be written'),
  });
  const write = (line: string) => {
    printer?.print(line);
    append(`${line}\n`);
  };
  const createLog = (service: string) => createLogger({ service, write: (line) => write(line.trimEnd()) });
  const log = createLog('box');
  return { log, createLog, endStartup: () => printer?.endStartup(), ...createStreamFollower(write) };
}

function createStreamFollower(onLine: (line: string) => void): Pick<Output, 'follow' | 'ended'> {
  const openStreams = new Set<Readable>();
  return {
    follow: (stream) => {
      const { write, end } = createLineSplitter(onLine);
      openStreams.add(stream);
      stream.on('data', write).once('end', end);
      stream.once('close', () => openStreams.delete(stream));
    },
    ended: async () => {
      const closed = [...openStreams].map((stream) => new Promise((resolve) => stream.once('close', resolve)));
      // The timer is cancelled, or it would keep the process alive after the last stream has closed.
      const timeoutController = new AbortController();
      const timeout = wait(FLUSH_TIMEOUT_MS, undefined, { signal: timeoutController.signal });
      await Promise.race([Promise.all(closed), timeout]).finally(() => timeoutController.abort());
    },
  };
}

interface Printer {
  print(line: string): void;
  endStartup(): void;
}

async function openPrinter(): Promise<Printer> {
  if (!process.stderr.isTTY) return { print: (line) => process.stderr.write(`${line}\n`), endStartup: () => undefined };
  const { default: pinoPretty } = await import('pino-pretty');
  const pretty = pinoPretty.prettyFactory({
    colorize: true,
    ignore: 'pid,hostname,service',
    messageFormat: '{service}: {msg}',
    singleLine: true,
    translateTime: 'SYS:HH:MM:ss.l',
  });
  let isStarting = true;
  return {
    print: (line) => {
      const isRoutine = line.startsWith(INFO_LINE_START) && (isStarting || ROUTINE_MESSAGE.test(line));
      if (!isRoutine) process.stderr.write(line.startsWith('{') ? pretty(line) : `${line}\n`);
    },
    endStartup: () => {
      isStarting = false;
    },
  };
}

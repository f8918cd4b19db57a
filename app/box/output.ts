/**
 * Log and console output of the box (the single-host deployment). Logs go to systemd's logs directory if there is one.
 * Otherwise they go to the data folder and to stderr, pretty-printed on a terminal and as JSON lines elsewhere. Service
 * URLs go to stdout.
 */

import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import { createLineSplitter } from '../platform/line-splitter.ts';
import { createLogger, type Log, logsFolder } from '../platform/log.ts';
import { BOX_LOGS_FOLDER } from '../platform/log-segments.ts';
import { accountPreferences, tokenServerPreference } from './firefox-preferences.ts';
import type { BoxPlan } from './roles.ts';
import { createRotatingLog } from './rotating-log.ts';

/**
 * How long to wait for the last output of child processes. Without a limit, a grandchild process that keeps a pipe open
 * would block the shutdown.
 */
const FLUSH_TIMEOUT_MS = 1000;

export interface Output {
  readonly log: Log;
  /** Copies a child process's output stream to the log. */
  readonly follow: (stream: Readable) => void;
  /** Resolves when the remaining output of all child processes has been read. */
  ended(): Promise<void>;
}

export async function openOutput(dataFolder: string): Promise<Output> {
  const systemdLogsFolder = logsFolder();
  const print = systemdLogsFolder === undefined ? await openPrinter() : undefined;
  const append = createRotatingLog({
    folder: systemdLogsFolder ?? join(dataFolder, BOX_LOGS_FOLDER),
    onDropped: (lostLines) => log.error({ lostLines }, 'log lines were dropped because they could not be written'),
  });
  const write = (line: string) => {
    print?.(line);
    append(`${line}\n`);
  };
  const log = createLogger({ service: 'box', write: (line) => write(line.trimEnd()) });
  return { log, ...createStreamFollower(write) };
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

/** Prints the service URLs. The last line signals that all services are ready. */
export function printReady(
  {
    publicUrl,
    mailUrl,
    tokensUrl,
    storageUrl,
    externalAccounts,
    authorityFile,
  }: Pick<BoxPlan, 'publicUrl' | 'mailUrl' | 'tokensUrl' | 'storageUrl' | 'externalAccounts'> & {
    readonly authorityFile: string | undefined;
  },
  startupMs: number,
): void {
  // Without a token server, Firefox has nothing to sync with.
  if (tokensUrl !== undefined) {
    const preferences =
      externalAccounts === undefined ? accountPreferences(publicUrl) : tokenServerPreference(externalAccounts);
    const assignments = Object.entries(preferences).map((preference) => preference.join('='));
    process.stdout.write(`firefox ${assignments.join(' ')}\ntokens ${tokensUrl}\n`);
  }
  if (storageUrl !== undefined) process.stdout.write(`storage ${storageUrl}\n`);
  // The Firefox menu path in this message is the same on every operating system.
  if (authorityFile !== undefined)
    process.stdout.write(`trust ${authorityFile} (Firefox: Settings, Manage certificates, Authorities, Import)\n`);
  const urls = [publicUrl, ...(mailUrl === undefined ? [] : [mailUrl])].join(' ');
  process.stdout.write(`ready ${urls} in ${startupMs} ms\n`);
}

async function openPrinter(): Promise<(line: string) => void> {
  if (!process.stderr.isTTY) return (line) => process.stderr.write(`${line}\n`);
  const { default: pinoPretty } = await import('pino-pretty');
  const pretty = pinoPretty.prettyFactory({
    colorize: true,
    ignore: 'pid,hostname,service',
    messageFormat: '{service}: {msg}',
    singleLine: true,
    translateTime: 'SYS:HH:MM:ss.l',
  });
  return (line) => process.stderr.write(line.startsWith('{') ? pretty(line) : `${line}\n`);
}

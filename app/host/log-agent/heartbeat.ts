/**
 * Gives the log agent something to send. rsyslogd notices that a router has gone, and resends the unacknowledged lines,
 * only while it sends later lines.
 */

import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createLogger } from '../../platform/log/log.ts';
import type { LogFolders } from './folders.ts';

/**
 * Appends a line to a daily log file.
 * @param unit names the directory. Each unit has its own, because they run as different users.
 * @param copies how often to repeat the line. The copies have the same id, so OpenSearch stores only one.
 */
export function writeHeartbeat({ segments }: LogFolders, unit: 'log-agent' | 'log-cleaner', copies = 1): void {
  const folder = join(segments, unit);
  mkdirSync(folder, { recursive: true, mode: 0o750 });
  const day = new Date().toISOString().slice(0, 10).replaceAll('-', '');
  const write = (line: string) => appendFileSync(join(folder, `${day}-1.log`), line.repeat(copies), { mode: 0o640 });
  createLogger({ service: unit, write }).info('heartbeat');
}

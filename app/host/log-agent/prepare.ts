/** Prepares the log agent's certificate, configuration and read offsets before each start. */

import { join } from 'node:path';
import type { Log } from '../../platform/log/log.ts';
import { logCertificateSchema } from '../../platform/log/log-certificate.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import type { LogAgentConfig } from './config.ts';
import type { LogFolders } from './folders.ts';
import { rewindJournal } from './journal-position.ts';
import { rewindPositions } from './positions.ts';
import {
  CERTIFICATE_FILES,
  CONFIGURATION_FILE,
  JOURNAL_POSITION_FILE,
  type LineOrigin,
  rsyslogConfiguration,
  WINDOW_LINES,
} from './rsyslog.ts';

/**
 * The number of consecutive reconnects without an acknowledgment that the rewind covers. A router with a full queue
 * disconnects after 10 s, so this is over 30 minutes, within which the log cleaner restarts the stalled agent.
 */
const MAX_RECONNECTS = 200;
/**
 * The number of lines to resend after a restart. When the agent exits, it may have recorded this many lines as sent
 * without an acknowledgment: a full window of RELP (rsyslog's transport protocol) plus one line, and one more for each
 * reconnect, after which rsyslogd sends a new line even if its window is full.
 */
export const MAX_UNACKNOWLEDGED_LINES = WINDOW_LINES + 1 + MAX_RECONNECTS;

interface PrepareOptions {
  readonly config: LogAgentConfig;
  readonly origin: LineOrigin;
  readonly folders: LogFolders;
  readonly log: Log;
}

/**
 * Writes rsyslogd's files, readable only by its user. Lines that may not have arrived are resent, and deduplicated by
 * id downstream.
 * @throws SecretUnavailable if the certificate is missing.
 */
export async function prepareLogAgent({ config, origin, folders, log }: PrepareOptions): Promise<void> {
  const tlsCredentials = await readJsonSecret(config.LOG_AGENT_CERTIFICATE, logCertificateSchema);
  const write = (name: string, text: string) =>
    writeSecretFile(join(folders.configuration, name), text, { replace: true });
  await write(CERTIFICATE_FILES.authority, tlsCredentials.authority);
  await write(CERTIFICATE_FILES.certificate, tlsCredentials.certificate);
  await write(CERTIFICATE_FILES.privateKey, tlsCredentials.privateKey);
  await write(CONFIGURATION_FILE, rsyslogConfiguration(config, origin, folders));

  await rewindPositions(folders.positions, MAX_UNACKNOWLEDGED_LINES);
  try {
    await rewindJournal(join(folders.positions, JOURNAL_POSITION_FILE), { lines: MAX_UNACKNOWLEDGED_LINES });
  } catch (error) {
    // Start anyway: service logs matter more than a few journal entries.
    log.warn({ err: error }, 'cannot rewind the journal cursor: some journal lines may be missing');
  }
}

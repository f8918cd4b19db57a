/** The directories that the log agent reads and writes. */

export interface LogFolders {
  /** Contains one directory of log segments per service. */
  readonly segments: string;
  /** rsyslogd's state files, which record its read offsets. */
  readonly positions: string;
  /** Configuration and certificate, written before each start. */
  readonly configuration: string;
}

/** The paths on an instance. systemd creates them for the agent's unit. */
export const LOG_FOLDERS: LogFolders = {
  segments: '/var/log/picl-idp',
  positions: '/var/lib/picl-idp-log-agent',
  configuration: '/run/picl-idp-log-agent',
};

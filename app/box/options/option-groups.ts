/** The order and headings of the options in `start --help`, beginning with those that most users need. */

import type { BOX_OPTIONS } from './option-table.ts';

interface OptionGroup {
  readonly heading: string;
  readonly settings: readonly (keyof typeof BOX_OPTIONS)[];
}

export const OTHER_OPTIONS_HEADING = 'Other options:';

export const OPTION_GROUPS: readonly OptionGroup[] = [
  {
    heading: 'Common options:',
    settings: [
      'BOX_DATA_FOLDER',
      'BOX_PORT',
      'BOX_URL',
      'BOX_PRODUCTION',
      'BOX_ADMIN',
      'BOX_BACKUPS',
      'BOX_PASSWORD_HISTORY_DAYS',
    ],
  },
  {
    heading: 'Who may use the server:',
    settings: [
      'BOX_SIGN_UP',
      'BOX_SIGN_UP_ALLOW',
      'BOX_ACCOUNTS',
      'BOX_STORAGE_CAPACITY',
      'BOX_STORAGE_QUOTA_MIB',
      'BOX_OAUTH_CLIENTS',
    ],
  },
  {
    heading: 'Email:',
    settings: [
      'BOX_MAIL',
      'BOX_SMTP',
      'BOX_SMTP_LOGIN_FILE',
      'BOX_SMTP_TLS_OPTIONAL',
      'BOX_MAIL_SENDER',
      'BOX_SES_REGION',
      'BOX_SES_CONFIGURATION_SET',
      'BOX_BOUNCE_QUEUE_URL',
      'BOX_MAIL_PORT',
    ],
  },
  {
    heading: 'Network:',
    settings: [
      'BOX_LISTEN_HOST',
      'BOX_PROXIES',
      'BOX_HTTPS',
      'BOX_PUBLIC_URL',
      'BOX_TOKEN_URL',
      'BOX_TOKEN_PORT',
      'BOX_STORAGE_URL',
      'BOX_STORAGE_PORT',
      'BOX_RATE_LIMIT_EXEMPT',
    ],
  },
  {
    heading: 'Operation:',
    settings: [
      'BOX_NIGHTLY_BACKUPS',
      'BOX_BACKUP_DAYS',
      'BOX_BACKUP_WEEKS',
      'BOX_METRICS_PORT',
      'BOX_SEPARATE_PROCESSES',
      'BOX_PROCESSES',
    ],
  },
  {
    heading: 'Other databases and storage nodes:',
    settings: [
      'BOX_STORE',
      'BOX_MYSQL_FILE',
      'BOX_MYSQLD',
      'BOX_CASSANDRA_JARS',
      'BOX_STORAGE_NODE',
      'BOX_MANAGED_STORAGE',
    ],
  },
  { heading: OTHER_OPTIONS_HEADING, settings: ['BOX_HAWK_SKEW_SECONDS', 'BOX_LOADTEST'] },
];

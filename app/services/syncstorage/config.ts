/** Configuration schema of the storage service. */

import * as z from 'zod';
import {
  absolutePath,
  checkTlsFiles,
  createIssueReporter,
  type Environment,
  httpUrl,
  integerFrom,
  readConfig,
  secretReference,
  serviceSettings,
} from '../../platform/config.ts';

const SYNCSTORAGE_SETTINGS = z
  .strictObject({
    ...serviceSettings('SYNCSTORAGE'),
    SYNCSTORAGE_PUBLIC_URL: httpUrl.describe(
      'storage node URL as it appears in tokens; clients sign its host, port and path',
    ),
    SYNCSTORAGE_SQLITE_FILE: absolutePath.describe("SQLite database with all users' records"),
    SYNCSTORAGE_SIGNING_SECRET: secretReference.describe(
      "secrets that token servers share with storage nodes; only this node's are used",
    ),
    SYNCSTORAGE_URL: httpUrl
      .optional()
      .describe('URL that dbwriters call, whose host and port they sign; if unset, the internal API is disabled'),
    SYNCSTORAGE_DBWRITER_SECRET: secretReference.optional().describe('secret shared with the dbwriters'),
    SYNCSTORAGE_QUOTA_MIB: integerFrom(1, 1_000_000)
      .optional()
      .describe(
        'quota per user, counting each record as its payload plus 200 bytes. Unlimited by default, because no client shows quota errors to the user',
      ),
  })
  .check((payload) => {
    const { value } = payload;
    const report = createIssueReporter(payload);
    checkTlsFiles('SYNCSTORAGE', value, report);
    if ((value.SYNCSTORAGE_URL === undefined) !== (value.SYNCSTORAGE_DBWRITER_SECRET === undefined))
      report('SYNCSTORAGE_URL', 'must be set together with SYNCSTORAGE_DBWRITER_SECRET');
  });

export type SyncstorageConfig = Readonly<z.infer<typeof SYNCSTORAGE_SETTINGS>>;

/** @throws ConfigError that lists every invalid setting. */
export function readSyncstorageConfig(environment: Environment): SyncstorageConfig {
  return readConfig('SYNCSTORAGE_', SYNCSTORAGE_SETTINGS, environment);
}

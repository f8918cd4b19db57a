/**
 * The runbook's log queries, defined as saved searches for OpenSearch Dashboards.
 * In the queries, `level:>=40` selects warnings and errors, and the `machine` field identifies the instance.
 */

export interface View {
  /** Part of the saved objects' ids. */
  readonly id: string;
  /** The heading of the runbook entry. */
  readonly runbookEntry: string;
  /** In Lucene query syntax, which the OpenSearch API also accepts. */
  readonly query: string;
  /** Fields to show in addition to time and message. */
  readonly columns: readonly string[];
  /** Fields to group the line counts by. */
  readonly countBy: readonly string[];
}

export const VIEWS: readonly View[] = [
  {
    id: 'webhead-errors',
    runbookEntry: 'Webhead 5xx rate is high',
    query: 'role:webhead AND (level:>=40 OR statusCode:>=500)',
    columns: ['errno', 'route', 'reason', 'err.message', 'requestId'],
    countBy: ['errno', 'route'],
  },
  {
    id: 'webhead-slow',
    runbookEntry: 'Webhead latency is high',
    // Read-only requests are not logged individually. They appear in the per-minute metrics line, `figures`.
    query: 'role:webhead AND (ms:>=1000 OR msg:figures)',
    columns: ['route', 'ms', 'figures', 'machine', 'requestId'],
    countBy: ['route'],
  },
  {
    id: 'keysigner-errors',
    runbookEntry: 'Keysigner 5xx rate is high',
    query: '(role:keysigner AND level:>=40) OR (role:webhead AND errno:201)',
    columns: ['role', 'reason', 'err.message', 'requestId'],
    countBy: ['role', 'err.type'],
  },
  {
    id: 'signatures',
    runbookEntry: 'Keysigner latency is high',
    // Query the logs of the webheads (the callers), because a keysigner's logs do not identify the calling instance.
    query: 'role:webhead AND msg:request AND route:("/v1/certificate/sign" OR "/v1/oauth/token" OR "/v1/token")',
    columns: ['route', 'machine', 'statusCode', 'requestId'],
    countBy: ['machine', 'route'],
  },
  {
    id: 'dbwriter-errors',
    runbookEntry: 'Dbwriter 5xx rate is high',
    query: 'role:dbwriter AND level:>=40',
    columns: ['fault', 'reason', 'err.message', 'requestId'],
    countBy: ['err.type', 'err.code'],
  },
  {
    id: 'dbwriter-slow',
    runbookEntry: 'Dbwriter latency is high',
    query: 'role:dbwriter AND ms:>=750',
    columns: ['command', 'ms', 'outcome', 'requestId'],
    countBy: ['command'],
  },
  {
    id: 'tokenserver-errors',
    runbookEntry: 'Token server 5xx rate is high',
    query: 'role:tokenserver AND level:>=40',
    columns: ['code', 'reason', 'err.message', 'requestId'],
    countBy: ['code', 'route'],
  },
  {
    id: 'queues',
    runbookEntry: 'Account events are failing repeatedly',
    query: '_exists_:queueUrl AND level:>=40',
    columns: ['role', 'queueUrl', 'err.message'],
    countBy: ['role', 'queueUrl'],
  },
  {
    id: 'bounces',
    runbookEntry: 'SES bounce rate is high',
    query: 'role:dbwriter AND _exists_:bounce',
    columns: ['bounce', 'outcome', 'uid'],
    countBy: ['bounce', 'outcome'],
  },
  {
    id: 'most-lines',
    runbookEntry: 'OpenSearch free storage is low',
    query: '*',
    columns: ['role', 'machine'],
    countBy: ['role', 'level'],
  },
];

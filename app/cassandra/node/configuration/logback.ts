/** Generates Cassandra's logback.xml: one line per event, no request data, and bounded log files. */

/** Patterns that must not be in a log line, and their replacements, applied in this order. */
const MASKS = [
  // Line breaks, mostly from stack traces, would split one event into several.
  { found: '\\s+$', instead: '' },
  { found: '[\\r\\n]+\\s*', instead: ' | ' },
  // Partition keys can be email addresses. Mask them, and any other word that contains an @.
  { found: 'DecoratedKey\\([^)]*\\)', instead: 'DecoratedKey' },
  { found: '[^\\s=:(]+@[^\\s):]+', instead: '…@…' },
];

const PATTERN = [
  '%d{"yyyy-MM-dd\'T\'HH:mm:ss.SSSXXX", UTC}',
  '%level',
  '[%thread]',
  '%logger{0}',
  '-',
  `${applyMasks('%msg')}%replace(${applyMasks('%ex{20}')}){"^(.)"," | $1"}%nopex%n`,
].join(' ');

function applyMasks(conversionPattern: string): string {
  return MASKS.reduce((inner, { found, instead }) => `%replace(${inner}){"${found}","${instead}"}`, conversionPattern);
}

/** Log retention, which is far longer than an outage of the log agent. Other cleanup jobs may delete files earlier. */
const RETENTION_DAYS = 30;
const TOTAL_SIZE_CAP = '1GB';
/** Retention deletes one file at a time, so keep files small. */
const FILE_BYTES_MAX = '64MB';

/**
 * These loggers quote queries or partition keys, which can be email addresses. Table metrics report the same events:
 * timeouts, slow reads, tombstones read and contention.
 */
const SUPPRESSED_LOGGERS = {
  'org.apache.cassandra.db.ReadCommand': 'OFF',
  'org.apache.cassandra.db.monitoring': 'OFF',
  'org.apache.cassandra.service.reads': 'OFF',
  'org.apache.cassandra.service.paxos.ContentionStrategy': 'OFF',
  'org.apache.cassandra.service.paxos.PaxosRequestCallback': 'OFF',
  // Logs each read that timed out.
  'org.apache.cassandra.service.StorageProxy': 'WARN',
} as const;

/**
 * @param logFolder directory for log files, or undefined for standard output.
 * @returns the contents of `logback.xml`.
 */
export function logbackXml(logFolder: string | undefined): string {
  const appenders = logFolder === undefined ? [STANDARD_OUTPUT] : [fileAppender(logFolder)];
  const name = logFolder === undefined ? 'OUTPUT' : 'FILES';
  return [
    '<configuration scan="true" scanPeriod="60 seconds">',
    // No shutdown hook is needed: Cassandra stops logback as its last step.
    ...appenders,
    ...Object.entries(SUPPRESSED_LOGGERS).map(([logger, level]) => `  <logger name="${logger}" level="${level}"/>`),
    '  <root level="INFO">',
    `    <appender-ref ref="${name}"/>`,
    '  </root>',
    '</configuration>',
    '',
  ].join('\n');
}

const ENCODER = `    <encoder><charset>UTF-8</charset><pattern>${escapeXml(PATTERN)}</pattern></encoder>`;

const STANDARD_OUTPUT = [
  '  <appender name="OUTPUT" class="ch.qos.logback.core.ConsoleAppender">',
  ENCODER,
  '  </appender>',
].join('\n');

/**
 * The appender has no `file` element, so log files are append-only and never renamed. The log agent therefore misses no
 * lines.
 */
function fileAppender(folder: string): string {
  return [
    '  <appender name="FILES" class="ch.qos.logback.core.rolling.RollingFileAppender">',
    '    <rollingPolicy class="ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy">',
    `      <fileNamePattern>${escapeXml(folder)}/%d{yyyyMMdd, UTC}-%i.log</fileNamePattern>`,
    `      <maxFileSize>${FILE_BYTES_MAX}</maxFileSize>`,
    `      <maxHistory>${RETENTION_DAYS}</maxHistory>`,
    `      <totalSizeCap>${TOTAL_SIZE_CAP}</totalSizeCap>`,
    '    </rollingPolicy>',
    ENCODER,
    '  </appender>',
  ].join('\n');
}

function escapeXml(text: string): string {
  return text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');
}

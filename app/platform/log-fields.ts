/**
 * Defines every log field with its OpenSearch type and description. The logger's types and the index template are
 * derived from these definitions.
 */

/**
 * The name that OpenSearch uses for the index template, for the lifecycle policy, and for querying all daily indices.
 * Each daily index has this name plus its date.
 */
export const LINES_INDEX = 'picl-idp-lines';

/** The TypeScript type of each OpenSearch field type. Every field also accepts an array. */
interface ValueTypes {
  /** Supports exact matching, aggregation and sorting. */
  readonly keyword: string;
  /** Supports full-text search. */
  readonly text: string;
  readonly integer: number;
  readonly long: number;
  readonly boolean: boolean;
  /** ms since the epoch, or ISO 8601 */
  readonly date: number | string;
  /** An object with arbitrary keys. Each value is indexed as a keyword. */
  readonly flat_object: object;
}

export interface LogField {
  readonly type: keyof ValueTypes;
  readonly meaning: string;
}

const field =
  <const Type extends keyof ValueTypes>(type: Type) =>
  (meaning: string) => ({ type, meaning });
const keyword = field('keyword');
const text = field('text');
const integer = field('integer');
const long = field('long');
const boolean = field('boolean');
const date = field('date');
const object = field('flat_object');

/** Fields that the logger adds itself. */
export const LOGGER_FIELDS = {
  time: date('when the line was written'),
  id: keyword('globally unique id, used to deduplicate lines that are sent twice'),
  requestId: keyword('id of the client request that caused the line; the same in every service'),
  level: integer('30 info, 40 warn, 50 error, 60 fatal'),
  service: keyword('program that wrote the line'),
  pid: integer('process that wrote the line'),
  msg: text('log message'),
  'err.type': keyword('error class'),
  'err.message': text('message of the error and of its causes'),
  'err.code': keyword('code of the error, or of its nearest cause that has one'),
  'err.cause': keyword('error classes of the causes, outermost first'),
  'err.stack': text('stack traces of the error and its causes'),
} as const satisfies Record<string, LogField>;

/** Fields that the log agent adds. */
export const AGENT_FIELDS = {
  machine: keyword('instance id'),
  role: keyword('role of the instance'),
  region: keyword('region of the instance'),
  release: keyword('release that the instance runs'),
  file: keyword('log file that contains the line, or `journal`'),
  offset: long('byte offset of the line in its file'),
  unit: keyword('systemd unit of a journal entry'),
  boot: keyword('boot id of a journal entry'),
  severity: integer('syslog severity of a journal entry, from 0 (highest) to 7'),
} as const satisfies Record<string, LogField>;

/** Fields that callers may pass to the logger. */
export const LINE_FIELDS = {
  // Requests and calls
  action: keyword('rate-limited action'),
  caller: keyword('calling service'),
  client: keyword('keyed hash of the client address'),
  code: keyword('name of a known error'),
  command: keyword('dbwriter command'),
  errno: integer('errno of the response'),
  method: keyword('HTTP method'),
  ms: integer('duration in ms'),
  outcome: keyword('result of the operation'),
  reason: text('free-text explanation'),
  retryAfter: integer('seconds until the caller may retry'),
  route: keyword('route of the request, without its parameters'),
  statusCode: integer('HTTP status code'),

  // Accounts
  audit: keyword('audit event type'),
  clientId: keyword('OAuth client for which a token was signed'),
  deviceId: keyword('device'),
  durationMs: long('how long a certificate is valid'),
  generation: date('when the account last had its password set'),
  kid: keyword('id of the signing key'),
  lifeSeconds: integer('how long an access token is valid'),
  publicKey: keyword('hash prefix of the certified public key'),
  scope: keyword('scope of an access token'),
  uid: keyword('account'),

  // Email and push notifications
  bounce: keyword('reason for an email bounce'),
  isLast: boolean('whether this was the last delivery attempt for an email'),
  mail: keyword('email type'),
  pushes: integer('pushes in flight'),
  pushesOfAccount: integer('pushes in flight for the same account'),
  queueUrl: keyword('SQS queue URL'),

  // Processes
  exitCode: integer('exit code of a process'),
  lostLines: integer('lines that could not be written'),
  process: keyword('name of a child process'),
  readyMsMax: integer('expected maximum startup time'),
  restartMs: integer('delay before a process is restarted'),
  signal: keyword('signal that terminated a process'),
  stopMsMax: integer('shutdown timeout'),
  suppressedLines: integer('repeated lines that were left out to limit the log'),
  worker: integer('pid of a cluster worker'),

  // Listeners
  domain: keyword('email domain'),
  host: keyword('name or address on which a service listens'),
  httpPort: integer('port of the HTTP server'),
  port: integer('port on which the service listens'),
  proxies: integer('configured number of reverse proxies'),
  proxiesSeen: integer('observed number of reverse proxies'),
  smtpPort: integer('port of the mail server'),

  // Stores and storage nodes
  fault: keyword('failure type'),
  fencedRegion: keyword('region that an operator has fenced'),
  learntAt: date('when the cached public keys were fetched'),
  node: keyword('storage node'),
  remedy: text('suggested fix for the operator'),
  rows: integer('rows deleted'),

  // Instances and Cassandra nodes
  after: keyword('desired value of a setting'),
  applies: keyword('whether a setting changes `live` or by a `restart`'),
  before: keyword('previous value of a setting'),
  place: keyword('file that contains a setting, or `Cassandra`'),
  setting: keyword('name of a setting'),
  address: keyword('IP address of this instance'),
  awayHours: integer('hours for which a Cassandra node was down'),
  corrected: integer('differences that were corrected'),
  device: keyword('block device of a volume'),
  figures: object('metrics by name'),
  files: keyword('files that were written'),
  gateway: keyword('gateway of a subnet'),
  instanceId: keyword('id of this instance'),
  interfaceId: keyword('EC2 network interface id'),
  link: keyword('network interface name in the operating system'),
  logFolder: keyword("Cassandra's log directory"),
  made: boolean('whether the file system was just created'),
  mounted: boolean('whether a volume was mounted just now'),
  mountPoint: keyword('where a volume is mounted'),
  ringNode: keyword('Cassandra node'),
  step: keyword('Cassandra initialization step'),
  subnet: keyword('address range of a subnet'),
  unwell: keyword('failing health checks'),
  volumeId: keyword('EBS volume id'),
  well: boolean('whether the Cassandra node is healthy'),
  zone: keyword('availability zone'),
} as const satisfies Record<string, LogField>;

type ValueOf<Type extends keyof ValueTypes> = ValueTypes[Type] | readonly ValueTypes[Type][];

/** The fields of a log call. Pass an error as `err`. */
export type LogFields = {
  readonly [Name in keyof typeof LINE_FIELDS]?: ValueOf<(typeof LINE_FIELDS)[Name]['type']> | null | undefined;
} & { readonly err?: unknown };

/** Rejects unknown fields even if the argument is not an object literal. */
type OnlyKnownFields<Fields> = Fields & { readonly [Name in Exclude<keyof Fields, keyof LogFields>]: never };

export interface WriteLine {
  (message: string): void;
  // The message is required. Otherwise pino would log the error's message without redaction.
  <Fields extends LogFields>(fields: OnlyKnownFields<Fields>, message: string): void;
}

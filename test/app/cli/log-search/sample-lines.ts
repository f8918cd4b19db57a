/**
 * Sample log lines and queries, shared by the file and OpenSearch tests. They include a sign-up that failed because
 * Cassandra was down.
 */

const TIME = 'time';

interface SampleLine {
  readonly service: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

const REFUSED = {
  type: 'StoreUnavailable',
  message: 'the ring does not answer: connect ECONNREFUSED 10.20.40.21:9042',
  code: 'ECONNREFUSED',
  cause: ['NoHostAvailableError', 'Error'],
  stack: 'StoreUnavailable: the ring does not answer\n    at createAccount (dbwriter.js:1:1)',
};

const LINES: readonly SampleLine[] = [
  {
    service: 'webhead',
    level: 30,
    requestId: 'before-1',
    route: '/v1/account/login',
    statusCode: 200,
    ms: 1200,
    msg: 'request',
  },
  { service: 'dbwriter', level: 30, command: 'createSession', outcome: 'created', ms: 900, msg: 'command' },
  {
    service: 'keysigner',
    level: 30,
    caller: 'webhead',
    uid: 'ada',
    kid: 'idp-1',
    audit: 'certificate-signed',
    msg: 'signed',
  },
  { service: 'dbwriter', level: 40, requestId: 'lost-1', err: REFUSED, msg: 'the store is unavailable' },
  {
    service: 'webhead',
    level: 40,
    requestId: 'lost-1',
    errno: 201,
    method: 'POST',
    route: '/v1/account/create',
    reason: 'a dbwriter answered 503',
    msg: 'answered that a part of the service is unavailable',
  },
  {
    service: 'webhead',
    level: 30,
    requestId: 'lost-1',
    errno: 201,
    route: '/v1/account/create',
    statusCode: 503,
    ms: 40,
    msg: 'request',
  },
  { service: 'keysigner', level: 50, err: { type: 'Error', message: 'KMS refuses' }, msg: 'signing failed' },
  {
    service: 'tokenserver',
    level: 50,
    queueUrl: 'https://sqs.example.org/events',
    err: { type: 'Error', message: 'no majority' },
    msg: 'failed to receive or handle a queue message',
  },
  {
    service: 'tokenserver',
    level: 40,
    code: 'UNAVAILABLE',
    route: '/1.0/:application/:version',
    err: REFUSED,
    msg: 'answered that a part of the service is unavailable',
  },
  {
    service: 'dbwriter',
    level: 30,
    bounce: 'permanent',
    outcome: 'recorded',
    uid: 'ada',
    msg: 'email bounce or complaint received',
  },
  {
    service: 'webhead',
    level: 50,
    route: '/v1/recovery_email/status',
    err: { type: 'TypeError', message: 'no such member' },
    msg: 'a request failed with an unexpected error',
  },
  { service: 'ring-node', level: 40, unwell: ['disk'], msg: 'the ring node is not well' },
  {
    service: 'dbwriter',
    level: 50,
    queueUrl: 'https://sqs.example.org/bounces',
    err: { type: 'AccessDenied', message: 'not allowed' },
    msg: 'failed to receive or handle a queue message',
  },
  { service: 'tokenserver', level: 30, figures: { 'token.no_capacity': 2 }, msg: 'figures' },
  { service: 'webhead', level: 30, figures: { 'GET /v1/account/keys.p99': 1200 }, msg: 'figures' },
  { service: 'webhead', level: 30, route: '/v1/certificate/sign', statusCode: 200, ms: 9, msg: 'request' },
  { service: 'webhead', level: 30, route: '/v1/oauth/token', statusCode: 200, ms: 9, msg: 'request' },
];

/** Returns the sample lines one second apart, ending at `now`. */
export function sampleLines(now: number): readonly SampleLine[] {
  return LINES.map((line, index) => ({
    [TIME]: new Date(now - (LINES.length - 1 - index) * 1000).toISOString(),
    id: `sample-${now}-${index}`,
    pid: 1,
    region: 'us-east-1',
    machine: 'i-0123456789abcdef0',
    ...line,
  }));
}

/** `logs find` options, and the indexes of the lines that they must match. */
export const QUERIES: readonly { readonly ask: string; readonly finds: readonly number[] }[] = [
  { ask: '--role webhead --errno 201', finds: [4, 5] },
  { ask: '--request lost-1', finds: [3, 4, 5] },
  { ask: '--uid ada', finds: [2, 9] },
  { ask: '--level error', finds: [6, 7, 10, 12] },
  { ask: '--role dbwriter --level warn', finds: [3, 12] },
  { ask: '--text RING', finds: [3, 8, 11] },
  { ask: '--text rin', finds: [] },
  { ask: '--text "unavailable 503"', finds: [4] },
  { ask: '--errno 999', finds: [] },
  { ask: '--slower 900', finds: [0, 1] },
  { ask: '--route /v1/account/create', finds: [4, 5] },
  { ask: '--region us-east-1 --uid ada', finds: [2, 9] },
  { ask: '--region us-west-2', finds: [] },
];

/** `logs find --count` options and their expected output. */
export const COUNTS: readonly { readonly ask: string; readonly prints: string }[] = [
  { ask: '--level warn --count role', prints: '2 dbwriter\n2 tokenserver\n2 webhead\n1 keysigner\n1 ring-node\n' },
  { ask: '--level warn --count errno', prints: '1 201\n' },
  { ask: '--request lost-1 --count err.cause', prints: '1 Error\n1 NoHostAvailableError\n' },
];

/** Splits a command into words, honoring double quotes. */
export function wordsOf(command: string): readonly string[] {
  return [...command.matchAll(/"([^"]*)"|(\S+)/g)].map(([, quoted, plain = '']) => quoted ?? plain);
}

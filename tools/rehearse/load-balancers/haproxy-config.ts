/**
 * Generates the HAProxy configuration that emulates an ALB or NLB for `npm run rehearse`. As on AWS, a request whose
 * target fails is not retried on another target.
 */

import type { Action, HealthCheck, Listener, LoadBalancer, TargetGroup } from './declared.ts';

/**
 * Health check intervals from the templates are divided by this factor. The full intervals would add up to 30 s to
 * every instance start, kill and deploy. At a fifth of the interval, a check still finishes before the next one starts.
 */
export const HEALTH_CHECK_SPEEDUP = 5;
/**
 * The lower bound for shortened intervals, which is also the minimum that an ALB allows. With a shorter interval,
 * recovery from a zone outage would look faster than on AWS, and checks would fail on a busy host.
 */
const MIN_CHECK_INTERVAL_MS = 5000;
/** The ALB's timeout for connecting to a target. */
const CONNECT_TIMEOUT_SECONDS = 10;
/** The NLB's idle timeout. */
const TCP_IDLE_SECONDS = 350;
/** The connection limit, which is far above a rehearsal's peak. Each connection uses memory. */
const CONNECTIONS_MAX = 4000;
/** An ALB accepts 64 KiB of headers. */
const HEADER_BYTES_MAX = 65_536;

export interface HealthCheckTiming {
  /** Whether health checks use the unshortened intervals from the templates. */
  readonly checksAsDeclared: boolean;
}

export interface HaproxyFiles {
  /** The HAProxy runtime API socket. */
  readonly control: string;
  /** The server state saved by the previous HAProxy process. */
  readonly state: string;
  /** The PEM file with a listener's certificate and key. */
  readonly certificate: (port: number) => string;
  /** The file with the raw HTTP response for an unreachable target. */
  readonly unreachableResponse: string;
}

/** A member of a target group. */
export interface Target {
  readonly address: string;
  readonly port: number;
  /** The load balancer's address in the target's zone. Idle connections from another zone would hang once that is lost. */
  readonly source?: string | undefined;
}

/** Returns a target's HAProxy server name. Health checks send it as the Host header, as on AWS. */
export function targetServerName({ address, port }: Target): string {
  return `${address}:${port}`;
}

/**
 * Names the backend with all of a group's targets. AWS fails open: if no target is healthy, it routes to all of them.
 */
export function failOpenBackend(group: string): string {
  return `${group}-all`;
}

/** The response for an unreachable target. The marker header distinguishes it from a target's own response. */
export const UNREACHABLE_RESPONSE = [
  'HTTP/1.1 502 Bad Gateway',
  'Server: awselb/2.0',
  'X-Rehearsal-Unreached: yes',
  'Content-Type: text/html',
  'Content-Length: 28',
  '',
  '<h1>No target answered.</h1>',
].join('\r\n');

/**
 * @param targets keyed by target group name. Empty on the first start, when targets are added through the runtime API.
 */
export function renderHaproxyConfig(
  balancer: LoadBalancer,
  files: HaproxyFiles,
  timing: HealthCheckTiming,
  targets: ReadonlyMap<string, readonly Target[]> = new Map(),
): string {
  const isHttp = balancer.kind === 'application';
  const idleTimeoutSeconds = isHttp ? balancer.idleTimeoutSeconds : TCP_IDLE_SECONDS;
  const sections = [
    [
      'global',
      `stats socket ${files.control} mode 600 level admin expose-fd listeners`,
      `server-state-file ${files.state}`,
      `maxconn ${CONNECTIONS_MAX}`,
      'nbthread 1',
      `tune.bufsize ${HEADER_BYTES_MAX}`,
      'ssl-server-verify none',
      'ssl-default-bind-options ssl-min-ver TLSv1.2',
    ],
    [
      'defaults',
      `mode ${isHttp ? 'http' : 'tcp'}`,
      'load-server-state-from-file global',
      'retries 0',
      // An ALB shares its connections to a target between all clients.
      ...(isHttp ? ['http-reuse always'] : []),
      `timeout connect ${CONNECT_TIMEOUT_SECONDS}s`,
      `timeout client ${idleTimeoutSeconds}s`,
      `timeout server ${idleTimeoutSeconds}s`,
    ],
    ...balancer.listeners.map((listener) => frontend(balancer, listener, files)),
    ...balancer.groups.flatMap((group) => backends(group, { files, timing, targets: targets.get(group.name) ?? [] })),
  ];
  return `${sections.map((lines) => lines.join('\n  ')).join('\n\n')}\n`;
}

function frontend(balancer: LoadBalancer, listener: Listener, files: HaproxyFiles): readonly string[] {
  const { port, protocol, rules, defaultAction } = listener;
  const tls = protocol === 'HTTPS' ? ` ssl crt ${files.certificate(port)} alpn h2,http/1.1` : '';
  const bindLines = [`frontend port-${port}`, ...balancer.links.map(({ address }) => `bind ${address}:${port}${tls}`)];
  if (protocol === 'TCP') return [...bindLines, ...actionDirectives(defaultAction, '')];
  const directives = [defaultAction, ...rules.map(({ action }) => action)].flatMap((action, index) =>
    actionDirectives(action, `{ var(txn.rule) -m int ${index} }`),
  );
  return [
    ...bindLines,
    ...headerDirectives(balancer, listener),
    // `txn.rule` holds the number of the matching listener rule, or 0 for the default action. Each matching line
    // overwrites the variable, so the rules are written in reverse priority order.
    'http-request set-var(txn.rule) int(0)',
    ...rules
      .map(
        ({ paths }, index) => `http-request set-var(txn.rule) int(${index + 1}) if { path -m reg ${pathRegex(paths)} }`,
      )
      .reverse(),
    // HAProxy evaluates http-request rules before use_backend rules, and expects them in that order.
    ...directives.filter((line) => line.startsWith('http-request')),
    ...directives.filter((line) => line.startsWith('use_backend')),
  ];
}

function headerDirectives({ dropsInvalidHeaders }: LoadBalancer, { port, protocol }: Listener): readonly string[] {
  return [
    'http-request set-var(txn.began) date(0,ms)',
    ...(dropsInvalidHeaders ? ['http-request del-header "[^-A-Za-z0-9]" -m reg'] : []),
    'http-request set-var(txn.forwarded) bool(true) if { req.hdr(x-forwarded-for) -m found }',
    'http-request replace-header X-Forwarded-For "(.*)" "\\1, %[src]" if { var(txn.forwarded) -m bool }',
    'http-request set-header X-Forwarded-For %[src] unless { var(txn.forwarded) -m bool }',
    `http-request set-header X-Forwarded-Proto ${protocol.toLowerCase()}`,
    `http-request set-header X-Forwarded-Port ${port}`,
    // The AWS trace ID format: a timestamp and 96 random bits.
    'http-request set-var-fmt(txn.trace) "%[uuid,field(1,-)]%[uuid,field(5,-)]%[uuid,field(2,-)]"',
    'http-request set-header X-Amzn-Trace-Id "Root=1-%[date,bytes(4,4),hex,lower]-%[var(txn.trace)]" unless { req.hdr(x-amzn-trace-id) -m found }',
  ];
}

/** @param condition the HAProxy condition for this action, or an empty string if the action is unconditional. */
function actionDirectives(action: Action, condition: string): readonly string[] {
  const conditionSuffix = condition === '' ? '' : ` if ${condition}`;
  switch (action.type) {
    case 'forward':
      return [
        // Use the health-checked backend if it has a healthy server. Also use it while `stopping`: during a reload, the
        // old process reports zero healthy servers, and would otherwise fail open.
        ...[`{ nbsrv(${action.group}) gt 0 }`, '{ stopping }'].map(
          (backendCondition) => `use_backend ${action.group} if ${[condition, backendCondition].join(' ').trim()}`,
        ),
        `use_backend ${failOpenBackend(action.group)}${conditionSuffix}`,
      ];
    case 'redirect': {
      const location = `${action.protocol.toLowerCase()}://%[req.hdr(host),field(1,:)]:${action.port}%[pathq]`;
      return [`http-request redirect code ${action.status} location "${location}"${conditionSuffix}`];
    }
    case 'fixed-response': {
      const { status, contentType, body } = action;
      const content = body === '' ? '' : ` content-type ${quoted(contentType)} string ${quoted(body)}`;
      return [`http-request return status ${status}${content} hdr Server awselb/2.0${conditionSuffix}`];
    }
  }
}

function backends(
  group: TargetGroup,
  {
    files,
    timing,
    targets,
  }: { readonly files: HaproxyFiles; readonly timing: HealthCheckTiming; readonly targets: readonly Target[] },
): readonly (readonly string[])[] {
  const { name, protocol, check, usesLeastOutstandingRequests } = group;
  // An NLB selects a target by flow hash, which is effectively random.
  const balance = protocol === 'TCP' ? 'random(1)' : usesLeastOutstandingRequests ? 'leastconn' : 'roundrobin';
  const errorDirectives = protocol === 'TCP' ? [] : unreachableDirectives(files);
  const failOpenName = failOpenBackend(name);
  const servers = (hasHealthCheck: boolean) =>
    targets.map(
      (target) => `server ${targetServerName(target)} ${serverOptions(group, target, timing, hasHealthCheck)}`,
    );
  return [
    [
      `backend ${name}`,
      `balance ${balance}`,
      `timeout check ${check.timeoutSeconds}s`,
      ...healthCheckDirectives(check),
      ...errorDirectives,
      ...servers(true),
    ],
    [
      `backend ${failOpenName}`,
      `balance ${balance}`,
      ...(protocol === 'TCP'
        ? []
        : [
            `http-request return status 503 content-type text/html string "<h1>No targets.</h1>" hdr Server awselb/2.0 if { nbsrv(${failOpenName}) eq 0 }`,
          ]),
      ...errorDirectives,
      ...servers(false),
    ],
  ];
}

/**
 * An ALB returns 502 if the target refuses the connection, and 504 if the connection times out. HAProxy returns 503 for
 * both, so replace that response with a 502, and change it to 504 if the connect timeout has elapsed.
 */
function unreachableDirectives({ unreachableResponse }: HaproxyFiles): readonly string[] {
  const header = 'X-Rehearsal-Unreached';
  return [
    `errorfile 503 ${unreachableResponse}`,
    `http-after-response set-status 504 if { res.hdr(${header}) -m found } { date(0,ms),sub(txn.began) ge ${CONNECT_TIMEOUT_SECONDS * 1000} }`,
    `http-after-response del-header ${header}`,
  ];
}

function healthCheckDirectives({ protocol, path, codes }: HealthCheck): readonly string[] {
  if (protocol === 'TCP') return [];
  return [
    'option httpchk',
    `http-check send meth GET uri ${quoted(path)} ver HTTP/1.1 hdr Host %[srv_name] hdr User-Agent ELB-HealthChecker/2.0 hdr Connection close`,
    `http-check expect status ${codes}`,
  ];
}

/** Returns a target's address and options, for the configuration file and for the `add server` command. */
export function serverOptions(
  { protocol, check }: TargetGroup,
  { address, port, source }: Target,
  timing: HealthCheckTiming,
  hasHealthCheck: boolean,
): string {
  return [
    `${address}:${port}`,
    ...(protocol === 'HTTPS' ? ['ssl verify none'] : []),
    // Without these options, a server added at run time gets a new connection and TLS handshake for each request.
    ...(protocol === 'TCP' ? [] : [`pool-max-conn ${CONNECTIONS_MAX} pool-purge-delay 30s`]),
    ...(protocol === 'TCP' || source === undefined ? [] : [`source ${source}`]),
    ...(hasHealthCheck
      ? [`check ${intervalOptions(check, timing)} rise ${check.healthyThreshold} fall ${check.unhealthyThreshold}`]
      : []),
    // Without this option, servers added at run time are checked without TLS.
    ...(hasHealthCheck && check.protocol === 'HTTPS' ? ['check-ssl verify none'] : []),
    ...(hasHealthCheck && check.port !== undefined ? [`port ${check.port}`] : []),
    // An NLB terminates connections to an unhealthy target.
    ...(hasHealthCheck && protocol === 'TCP' ? ['on-marked-down shutdown-sessions'] : []),
  ].join(' ');
}

/**
 * Returns the intervals with which HAProxy removes a target that drops packets as quickly as AWS does: within
 * `unhealthyThreshold` intervals plus one timeout. HAProxy waits `inter`, not the check's timeout, for a connection,
 * and then pauses for `fastinter`. With both set to an interval of 5 s, removal would take up to 20 s instead of 13 s.
 */
function intervalOptions(check: HealthCheck, timing: HealthCheckTiming): string {
  const intervalMs = healthCheckIntervalMs(check, timing);
  const pauseMs = Math.round((intervalMs - check.timeoutSeconds * 1000) / 2);
  // A shortened interval can be as short as the timeout, which leaves no time for a pause.
  if (pauseMs <= 0) return `inter ${intervalMs}`;
  return `inter ${intervalMs - pauseMs} fastinter ${pauseMs}`;
}

export function healthCheckIntervalMs(
  { intervalSeconds }: HealthCheck,
  { checksAsDeclared }: HealthCheckTiming,
): number {
  const declaredMs = intervalSeconds * 1000;
  if (checksAsDeclared) return declaredMs;
  return Math.max(Math.round(declaredMs / HEALTH_CHECK_SPEEDUP), Math.min(declaredMs, MIN_CHECK_INTERVAL_MS));
}

function pathRegex(paths: readonly string[]): string {
  const toRegex = (path: string) =>
    path
      .replace(/[.+^${}()|[\]\\]/g, '\\$&')
      .replaceAll('*', '.*')
      .replaceAll('?', '.');
  return quoted(`^(${paths.map(toRegex).join('|')})$`);
}

function quoted(text: string): string {
  return `"${text.replace(/["\\$]/g, '\\$&')}"`;
}

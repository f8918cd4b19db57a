/**
 * Translates cassandra-driver errors into diagnoses for operators, and determines whether a failed request may have
 * been applied.
 */

import { SecretUnavailable } from '../../platform/settings/secrets.ts';
import type { CassandraFailure } from './errors.ts';
import { SchemaRefused } from './schema-version.ts';

/** A Cassandra node in the local data center. `reason` is its last connection error, if any. */
export interface DriverNodeState {
  readonly address: string;
  readonly isUp: boolean;
  readonly reason?: unknown;
}

/** The settings and node states that error messages mention. */
export interface DiagnosisContext {
  readonly dataCentre: string;
  readonly roleSecret: string;
  readonly nodes: readonly DriverNodeState[];
}

/** The fields that a driver, TLS or socket error may have. */
interface DriverError extends Error {
  readonly code?: unknown;
  readonly isSocketError?: boolean;
  readonly requestNotWritten?: boolean;
  readonly innerErrors?: Readonly<Record<string, unknown>> | null;
  readonly consistencies?: number;
  readonly required?: number;
  readonly alive?: number;
  readonly cert?: { readonly subjectaltname?: string };
}

/** Cassandra's error codes. @see native protocol, version 4, section 9 */
const ERROR_CODES = {
  unavailable: 0x1000,
  overloaded: 0x1001,
  bootstrapping: 0x1002,
  writeTimeout: 0x1100,
  readTimeout: 0x1200,
  readFailure: 0x1300,
  writeFailure: 0x1500,
  syntax: 0x2000,
  unauthorized: 0x2100,
  invalid: 0x2200,
} as const;

/** Appears in the message when Cassandra's disk usage guardrail rejects a write. There is no dedicated error code. */
const DISK_GUARDRAIL = 'replica_disk_usage';

/** The driver throws this plain Error if it tries to prepare a statement on a node that is up, but not connected. */
const EMPTY_POOL = 'No connection available';

/** Protocol code of consistency level ALL. */
const ALL_REPLICAS = 0x5;
/** Protocol codes of SERIAL and LOCAL_SERIAL. */
const SERIAL_LEVELS: readonly unknown[] = [0x8, 0x9];
/** LOCAL_QUORUM, LOCAL_SERIAL and LOCAL_ONE: the levels that need only this region. */
const LOCAL_LEVELS: readonly unknown[] = [0x6, 0x9, 0xa];

/** TLS error codes for a certificate whose issuer is not trusted. */
const UNTRUSTED: readonly unknown[] = [
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
];
const CERT_VALIDITY_CODES: readonly unknown[] = ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'];

/**
 * These kinds take priority when nodes fail for different reasons, because misconfiguration persists while a down node
 * may recover.
 */
const PERMANENT_KINDS: readonly CassandraFailure['kind'][] = [
  'login',
  'authority',
  'address',
  'certificate',
  'data-centre',
  'half-up',
];

/** Diagnoses a driver error. Returns undefined for a bug in our code, such as an invalid statement. */
export function diagnoseDriverError(error: unknown, context: DiagnosisContext): CassandraFailure | undefined {
  if (error instanceof SecretUnavailable) {
    const remedy = 'create the secret with picl-idp keys init, and give this role permission to read it';
    return { kind: 'secret', what: error.message, remedy };
  }
  if (error instanceof SchemaRefused) return { kind: 'schema', what: error.what, remedy: error.remedy };
  if (!isError(error)) return undefined;
  return error.name === 'ResponseError'
    ? diagnoseResponseError(error, context)
    : diagnoseConnectionError(error, context);
}

/**
 * Whether a failed request may still have been applied.
 * @param isConditional whether the request was an LWT. If an LWT's Unavailable error names a serial consistency level,
 * it failed before the Paxos proposal, so nothing was applied. Any other level means that the commit failed after the
 * write was accepted.
 */
export function mayHaveApplied(error: unknown, { isConditional }: { isConditional: boolean }): boolean {
  if (!isError(error)) return true;
  const { name, code, requestNotWritten, innerErrors, consistencies } = error;
  if (name === 'NoHostAvailableError')
    return Object.values(innerErrors ?? {}).some(
      (inner) => isError(inner) && wasSent(inner) && mayHaveApplied(inner, { isConditional }),
    );
  if (requestNotWritten === true || error.message === EMPTY_POOL) return false;
  if (name !== 'ResponseError') return true;
  if (code === ERROR_CODES.unavailable) return isConditional && !SERIAL_LEVELS.includes(consistencies);
  return !(
    [ERROR_CODES.bootstrapping, ERROR_CODES.syntax, ERROR_CODES.unauthorized, ERROR_CODES.invalid] as unknown[]
  ).includes(code);
}

/** Whether a request failed because its connection closed. */
export function isConnectionLost(error: unknown): boolean {
  return isError(error) && error.isSocketError === true;
}

/**
 * Returns the error to log. For NoHostAvailableError this is the first node's error, because the driver joins all of
 * them into one long message.
 */
export function causeOf(error: unknown): unknown {
  return isError(error) && error.name === 'NoHostAvailableError' ? Object.values(error.innerErrors ?? {})[0] : error;
}

/** Whether a per-node error occurred after the request was sent to the node. */
function wasSent(error: DriverError): boolean {
  return error.isSocketError === true || error.name === 'OperationTimedOutError' || error.name === 'ResponseError';
}

function diagnoseResponseError(error: DriverError, context: DiagnosisContext): CassandraFailure | undefined {
  const { code, consistencies } = error;
  if (code === ERROR_CODES.invalid && error.message.includes(DISK_GUARDRAIL)) return fullDisk(error);
  if (code === ERROR_CODES.syntax || code === ERROR_CODES.invalid) return undefined;
  if (code === ERROR_CODES.unauthorized) {
    if (error.message.startsWith('Unable to perform authorization')) return authUnavailable(error.message, context);
    const remedy = `run picl-idp cluster init to grant permissions to the role in ${context.roleSecret}`;
    return { kind: 'rights', what: `Cassandra rejected a statement: ${error.message}`, remedy };
  }
  if (code === ERROR_CODES.unavailable)
    return LOCAL_LEVELS.includes(consistencies) ? noLocalQuorum(error, context) : noGlobalQuorum(error);
  const isCrossRegion = consistencies !== undefined && !LOCAL_LEVELS.includes(consistencies);
  if (isCrossRegion && (code === ERROR_CODES.writeTimeout || code === ERROR_CODES.readTimeout))
    return noGlobalQuorum(error);
  if (code === ERROR_CODES.overloaded) {
    const remedy = 'the cluster needs more or faster nodes for this load';
    return { kind: 'busy', what: `Cassandra is overloaded: ${error.message}`, remedy };
  }
  return timeoutFailure(error.message, context);
}

function noLocalQuorum({ required, alive }: DriverError, context: DiagnosisContext): CassandraFailure {
  const counts = required === undefined ? '' : ` (${required} needed, ${alive} alive)`;
  return {
    kind: 'half-up',
    what: `too few Cassandra nodes are up in ${context.dataCentre}${counts}; node states: ${formatNodeStates(context)}`,
    remedy: 'start the nodes that are down; run cassandra-node status on each to find the cause',
  };
}

function fullDisk({ message }: DriverError): CassandraFailure {
  return {
    kind: 'full',
    what: `Cassandra rejects writes because a node's disk is full: ${message}`,
    remedy:
      'enlarge the Cassandra volumes in regions/ and deploy; cassandra-node status shows the disk usage of a node',
  };
}

function noGlobalQuorum({ message, consistencies }: DriverError): CassandraFailure {
  if (consistencies === ALL_REPLICAS) {
    return {
      kind: 'other-region',
      what: `a Cassandra node did not respond to a read at consistency ALL: ${message}`,
      remedy: 'start the nodes that are down; until then, only the cleanup of long-deleted accounts is delayed',
    };
  }
  return {
    kind: 'other-region',
    what: `too few Cassandra nodes respond across regions: ${message}`,
    remedy:
      'this resolves when the regions reconnect; if a region is lost, run picl-idp region fence REGION --environment ENV to continue without it',
  };
}

function timeoutFailure(message: string, context: DiagnosisContext): CassandraFailure {
  return {
    kind: 'slow',
    what: `Cassandra did not respond in time: ${message}; node states: ${formatNodeStates(context)}`,
    remedy: 'run cassandra-node status on each node to find the cause',
  };
}

/** Diagnoses a failed connection, or a request for which no connection was available. */
function diagnoseConnectionError(error: DriverError, context: DiagnosisContext): CassandraFailure | undefined {
  if (error.name === 'NoHostAvailableError') return diagnoseNoHostAvailable(error, context);
  if (error.name === 'BusyConnectionError') {
    const remedy = 'add an instance, or raise CASSANDRA_REQUESTS_MAX if Cassandra has spare capacity';
    return { kind: 'busy', what: error.message, remedy };
  }
  if (error.name === 'OperationTimedOutError' || error.name === 'CallTimedOut') {
    const upCount = context.nodes.filter(({ isUp }) => isUp).length;
    return 2 * upCount > context.nodes.length ? timeoutFailure(error.message, context) : noLocalQuorum(error, context);
  }
  if (error.message === EMPTY_POOL) return timeoutFailure('a node has no open connection', context);
  return isConnectionLost(error) ? timeoutFailure('the connection to a node was closed', context) : undefined;
}

/**
 * Diagnoses NoHostAvailableError from its per-node errors. Also uses the recorded connection errors, because some
 * causes appear only on reconnects.
 */
function diagnoseNoHostAvailable({ innerErrors }: DriverError, context: DiagnosisContext): CassandraFailure {
  const reasons = Object.entries(innerErrors ?? {}).map(([endpoint, reason]) => ({
    address: endpoint.slice(0, endpoint.lastIndexOf(':')),
    reason,
  }));
  const nodeErrors = [...reasons, ...context.nodes.filter(({ isUp }) => !isUp)];
  const failures = nodeErrors.flatMap(
    ({ address, reason }) => diagnoseMisconfiguration(reason, { ...context, address }) ?? [],
  );
  const permanent = PERMANENT_KINDS.flatMap((kind) => failures.filter((failure) => failure.kind === kind))[0];
  if (permanent !== undefined) return permanent;
  const [responseFailure] = nodeErrors.flatMap(({ reason }) =>
    isError(reason) && reason.name === 'ResponseError' ? (diagnoseResponseError(reason, context) ?? []) : [],
  );
  if (responseFailure !== undefined) return responseFailure;
  const nodes = context.nodes.map((node) => ({
    ...node,
    reason: reasons.find(({ address }) => address === node.address)?.reason ?? node.reason,
  }));
  return {
    kind: 'unreachable',
    what: `no Cassandra node responds in ${context.dataCentre}: ${formatNodeStates({ nodes })}`,
    remedy:
      'start Cassandra; if it is running, check CASSANDRA_CONTACT_POINTS and CASSANDRA_PORT, and that the nodes are reachable from this host',
  };
}

/** Diagnoses a node's error that is caused by wrong settings, secrets or certificates. */
function diagnoseMisconfiguration(
  reason: unknown,
  context: DiagnosisContext & { readonly address: string },
): CassandraFailure | undefined {
  const { address, roleSecret, dataCentre } = context;
  if (!isError(reason)) return undefined;
  const { name, code, message, cert } = reason;
  if (name === 'AuthenticationError') return diagnoseAuthError(message, context);
  if (name === 'ArgumentError') {
    const actualDataCenters = /\[(.*)\]/.exec(message)?.[1] ?? 'others';
    return {
      kind: 'data-centre',
      what: `the cluster has no data center ${dataCentre}, only ${actualDataCenters}`,
      remedy: "set CASSANDRA_DATA_CENTRE to this region's data center",
    };
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const actualAddress = cert?.subjectaltname?.replaceAll('IP Address:', '') ?? 'another';
    return addressMismatch(address, actualAddress);
  }
  if (UNTRUSTED.includes(code))
    return {
      kind: 'authority',
      what: `the CA in ${roleSecret} did not sign the certificate of Cassandra node ${address} (${code})`,
      remedy: 'authorityPem in that secret must be the certificate from the secret ring-authority/clients',
    };
  if (CERT_VALIDITY_CODES.includes(code))
    return {
      kind: 'certificate',
      what: `the certificate of Cassandra node ${address} has expired or is not yet valid (${code})`,
      remedy: 'renew the certificate or its CA, and check the clocks of both hosts',
    };
  if (code !== undefined && /^ERR_SSL_|^EPROTO$/.test(String(code)))
    return {
      kind: 'certificate',
      what: `the TLS connection to ${address} failed (${code})`,
      remedy: 'set CASSANDRA_PORT to the port for CQL over TLS',
    };
  return undefined;
}

/**
 * Reports a contact point that is not a node's own address. Requests through a load balancer, for example, would reach
 * arbitrary nodes.
 */
export function addressMismatch(address: string, actualAddress: string): CassandraFailure {
  return {
    kind: 'address',
    what: `the Cassandra node reached at ${address} has the address ${actualAddress}`,
    remedy: "list the nodes' own addresses in CASSANDRA_CONTACT_POINTS, not a load balancer",
  };
}

function diagnoseAuthError(message: string, context: DiagnosisContext): CassandraFailure {
  if (message.startsWith('Unable to perform authentication')) return authUnavailable(message, context);
  return {
    kind: 'login',
    what: `Cassandra rejected the credentials in ${context.roleSecret}: ${message}`,
    remedy:
      "run picl-idp cluster init to set the role's password from that secret; services then reconnect automatically",
  };
}

/**
 * Cassandra stores roles and permissions in tables. Without a quorum for those tables, it rejects even valid
 * credentials.
 */
function authUnavailable(message: string, context: DiagnosisContext): CassandraFailure {
  return {
    kind: 'half-up',
    what: `Cassandra cannot verify credentials: ${message}; node states: ${formatNodeStates(context)}`,
    remedy: 'start the nodes that are down; picl-idp cluster init replicates the credentials to each data center',
  };
}

function formatNodeStates({ nodes }: Pick<DiagnosisContext, 'nodes'>): string {
  if (nodes.length === 0) return 'none is known';
  return nodes.map(({ address, isUp, reason }) => `${address} ${isUp ? 'up' : `down${reasonText(reason)}`}`).join(', ');
}

function reasonText(reason: unknown): string {
  return isError(reason) ? ` (${reason.message.split('\n')[0]})` : '';
}

/** The driver's errors and those of sockets are not all instances of Error, but all have a name and a message. */
function isError(value: unknown): value is DriverError {
  return typeof value === 'object' && value !== null && 'name' in value && 'message' in value;
}

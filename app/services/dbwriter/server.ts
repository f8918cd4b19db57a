/**
 * The HTTP server of the dbwriter, the only service that writes to the account store. Each command is a route. Each
 * calling service has a command table, which lists the commands that the service may run.
 */

import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { DEVICE_COMMAND_CHARACTERS_MAX } from '../../dbwriter-protocol/session-commands.ts';
import type { CommandTable, WriterOf } from '../../dbwriter-protocol/table.ts';
import { logConnectionFailures } from '../../platform/http/connection-log.ts';
import { createHttpServer, type HttpServerOptions, registerProbes } from '../../platform/http/http-server.ts';
import type { Log } from '../../platform/log/log.ts';
import { accountLog, limitedLog } from '../../platform/log/log-limit.ts';
import { metricsOf } from '../../platform/metrics/metrics.ts';
import { requireSignedCalls } from '../../platform/service-call/verifier.ts';
import type { PairSecrets } from '../../platform/settings/secrets.ts';
import { readReleaseVersion } from '../../platform/version.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import {
  replicaReportSchema,
  UNTRACKED_COMMANDS,
  WRITER_STATUS_PATH,
} from '../../storage/mysql/replication/protocol.ts';
import type { WriterRole } from '../../storage/mysql/replication/writer-role.ts';
import { type AuditFields, extractAuditFields, withAudit } from './command-audit.ts';

/**
 * The request body limit. The largest input is a device message, which is JSON nested in JSON and takes up to three
 * bytes per character.
 */
const BODY_BYTES_MAX = 3 * DEVICE_COMMAND_CHARACTERS_MAX + 16_384;
const RETRY_AFTER_SECONDS = 5;
/** These outcomes are logged without a rate limit, even if the client sent no token. */
const ALWAYS_LOGGED_OUTCOMES = [
  // The command changed an account or its data, or imposed a ban.
  'created',
  'verified',
  'unlocked',
  'destroyed',
  'deleted',
  'password-set',
  'banned',
  // The client proved that it knows a password or a code.
  'session',
  'pending-session',
  'started', // startPasswordChange
  'redeemed', // redeemAuthorizationCode
  'keys', // fetchKeys
  // The request counted against a rate limit, which already bounds the number of log lines.
  'sent',
  'wrong-password',
];
/** These outcomes prove a password or a code without using it up, so they count against the account's allowance. */
const AUTHENTICATED_OUTCOMES = ['correct', 'code-required'];

/** A calling service: the secrets that it shares with the dbwriter, and the commands that it may run. */
interface Caller {
  readonly secrets: PairSecrets;
  readonly table: CommandTable;
  // The handlers are looked up by name, so their input and outcome types are lost here. `defineCaller` has already
  // checked those types against the table.
  readonly commands: Readonly<Record<string, (input: never) => Promise<{ readonly outcome: string }>>>;
}

/** Authorizes the holder of `secrets` to run the commands in `table`. */
export function defineCaller<const Table extends CommandTable>(
  table: Table,
  { commands, secrets }: { readonly commands: WriterOf<Table>; readonly secrets: PairSecrets },
): Caller {
  return { table, secrets, commands: commands as unknown as Caller['commands'] };
}

interface DbwriterServerOptions {
  readonly log: Log;
  /** Callers by service name. */
  readonly callers: Readonly<Record<string, Caller>>;
  /** This service's URL as its callers configure it. */
  readonly url: string;
  /** Resolves if the store is reachable. */
  readonly ping: () => Promise<void>;
  /** Tracks whether this dbwriter is active or on standby. Set only if the store is MySQL with replicas. */
  readonly role?: WriterRole | undefined;
  readonly writesMax: number;
  /** The key for hashing client IP addresses in the log. @default addresses are not logged */
  readonly hashKey?: Uint8Array;
  readonly now: () => number;
  readonly tls?: HttpServerOptions['tls'];
  readonly drainMs: number;
}

interface CommandRoute {
  Params: { name: string };
  /**
   * Services that read from a MySQL replica send the latest epoch that they know. The epoch increases whenever another
   * MySQL server becomes the writer.
   */
  Querystring: { epoch?: string };
}

/** Creates the server, which does not listen yet. */
export function createDbwriterServer(options: DbwriterServerOptions): FastifyInstance {
  const { log, callers, url, ping, role, writesMax, hashKey, now, tls, drainMs } = options;
  const app = createHttpServer({ log, bodyBytesMax: BODY_BYTES_MAX, drainMs, tls });
  requireSignedCalls(app, {
    url,
    callers: Object.fromEntries(Object.entries(callers).map(([name, { secrets }]) => [name, secrets])),
    now,
  });
  registerProbes(app, { version: readReleaseVersion(), heartbeat: ping });
  registerErrorHandlers(app, log);
  logConnectionFailures(app, log);
  const reject = (reply: FastifyReply, statusCode: number, body: { error: string; faults?: string[] }) => {
    const reason = [body.error, ...(body.faults ?? [])].join('; ');
    limitedLog(log, reason).warn({ statusCode, reason }, 'refused a call');
    return reply.code(statusCode).send(body);
  };

  if (role !== undefined)
    app.get(WRITER_STATUS_PATH, async (request) => {
      // Services poll this route to find the active dbwriter, and report in the query how far their replica has got.
      const replicaReport = replicaReportSchema.safeParse(request.query).data;
      return role.status(replicaReport);
    });

  let writesInFlight = 0;
  metricsOf(log).gauge('commands.inFlight', () => writesInFlight);
  app.post<CommandRoute>('/v1/commands/:name', async (request, reply) => {
    const { callerName } = request;
    const caller = callers[callerName];
    const { name } = request.params;
    const definition = caller !== undefined && Object.hasOwn(caller.table, name) ? caller.table[name] : undefined;
    const command = caller?.commands[name];
    if (definition === undefined || command === undefined) return reject(reply, 404, { error: 'unknown command' });
    if (writesInFlight >= writesMax)
      return reject(reply.header('retry-after', RETRY_AFTER_SECONDS), 503, { error: 'too many writes' });
    const input = definition.input.safeParse(request.body);
    if (!input.success) {
      const errors = input.error.issues.map(({ path, code }) => `${path.join('.') || 'body'}: ${code}`);
      return reject(reply, 400, { error: 'wrong input', faults: errors });
    }
    writesInFlight += 1;
    const startedAt = now();
    const run = async () => {
      const audit = extractAuditFields(input.data as object, hashKey);
      const outcome = await withAudit(audit, () => command(input.data as never));
      const ms = now() - startedAt;
      metricsOf(log).measure(`commands.${name}`, ms);
      const target = logForCommand(log, {
        callerName,
        name,
        input: input.data as object,
        outcome: outcome.outcome,
        audit,
      });
      target.info({ command: name, outcome: outcome.outcome, ms, uid: audit.uid, client: audit.client }, 'command');
      return outcome;
    };
    try {
      return await (role === undefined ? run() : runAsWriter(role, request, run));
    } finally {
      writesInFlight -= 1;
    }
  });
  return app;
}

interface FinishedCommand {
  readonly callerName: string;
  readonly name: string;
  readonly input: { readonly proof?: unknown; readonly email?: string };
  readonly outcome: string;
  readonly audit: AuditFields;
}

/** Limits the lines of a command that a client could repeat with the same outcome. */
function logForCommand(log: Log, { callerName, name, input, outcome, audit }: FinishedCommand): Log {
  const kind = `command: ${name} ${outcome}`;
  if (callerName === 'tokenserver') return accountLog(log, input.email ?? '', kind);
  if (callerName !== 'webhead' || audit.isSecurityChange || ALWAYS_LOGGED_OUTCOMES.includes(outcome)) return log;
  const source = audit.uid ?? audit.client ?? '';
  const isAuthenticated = input.proof !== undefined || AUTHENTICATED_OUTCOMES.includes(outcome);
  return isAuthenticated ? accountLog(log, source, kind) : limitedLog(log, source, kind);
}

/**
 * Runs a command on replicated MySQL, if this dbwriter is active and its epoch is not older than the caller's.
 * Afterwards, `role.commit` writes a position (the epoch and a timestamp) to the `replication` table. A caller that
 * waits for this position to appear on its replica can then read the command's writes there.
 */
async function runAsWriter(
  role: WriterRole,
  { params, query }: FastifyRequest<CommandRoute>,
  run: () => Promise<object>,
): Promise<object> {
  const epoch = await role.admit(Number(query.epoch ?? 0));
  const outcome = await run();
  const position = UNTRACKED_COMMANDS.includes(params.name) ? undefined : await role.commit(epoch);
  // Only a caller that sends an epoch expects the position. Its `startRoutingCaller` unwraps the outcome again.
  return query.epoch === undefined ? outcome : { outcome, position };
}

function registerErrorHandlers(app: FastifyInstance, log: Log): void {
  app.setNotFoundHandler((_request, reply) => reply.code(404).send({ error: 'no such route' }));
  app.setErrorHandler((error: FastifyError, _request, reply) => {
    const limited = limitedLog(log, `${error.message} ${error.cause}`);
    if (error instanceof StoreUnavailable) {
      const cause = error.cause === undefined ? { reason: error.message } : { err: error };
      limited.warn(cause, 'the store is unavailable');
      return reply.code(503).header('retry-after', RETRY_AFTER_SECONDS).send({ error: 'store unavailable' });
    }
    if (error.statusCode !== undefined && error.statusCode < 500) {
      limited.warn({ reason: error.message, statusCode: error.statusCode }, 'refused a call');
      return reply.code(error.statusCode).send({ error: error.message });
    }
    // `withTimeout` throws this error, for example if the store does not respond to the heartbeat's ping.
    if (error.name === 'CallTimedOut') {
      limited.warn({ statusCode: 503, reason: 'no answer in time' }, 'refused a call');
      return reply.code(503).send({ error: 'no answer in time' });
    }
    limited.error({ err: error }, 'a command failed');
    return reply.code(500).send({ error: 'internal error' });
  });
}

/** A client for HAProxy's runtime API socket. */

import { once } from 'node:events';
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';

const RESPONSE_TIMEOUT_MS = 10_000;
/** The `show stat` type filter that selects servers. */
const STAT_TYPE_SERVERS = 4;

/** Sends commands, which HAProxy runs in order, and returns their output. */
export async function sendRuntimeCommands(socket: string, ...commands: readonly string[]): Promise<string> {
  const connection = createConnection(socket);
  connection.setTimeout(RESPONSE_TIMEOUT_MS, () => connection.destroy(new Error(`${socket} did not respond`)));
  try {
    await once(connection, 'connect');
    connection.write(`${commands.join(';')}\n`);
    return (await text(connection)).trim();
  } finally {
    connection.destroy();
  }
}

export interface ServerState {
  readonly isUp: boolean;
  /** The number of requests or TCP connections in progress. */
  readonly activeSessions: number;
}

/** Returns server states keyed by backend and server name, such as `group/10.40.8.4:8443`. */
export async function readServers(socket: string): Promise<ReadonlyMap<string, ServerState>> {
  const [headerLine = '', ...lines] = (await sendRuntimeCommands(socket, `show stat -1 ${STAT_TYPE_SERVERS} -1`)).split(
    '\n',
  );
  const columns = headerLine.replace('# ', '').split(',');
  const [backendColumn = -1, serverColumn = -1, statusColumn = -1, sessionsColumn = -1] = [
    'pxname',
    'svname',
    'status',
    'scur',
  ].map((name) => columns.indexOf(name));
  const rows = lines.map((line) => line.split(','));
  return new Map(
    rows.map((row) => [
      `${row[backendColumn]}/${row[serverColumn]}`,
      // A server that has just started failing checks is still up, and reports `UP 2/3`.
      { isUp: row[statusColumn]?.startsWith('UP') === true, activeSessions: Number(row[sessionsColumn]) },
    ]),
  );
}

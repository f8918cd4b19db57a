/**
 * Lets a client that is still sending read a response that closes its connection, such as a 413. Closing a socket with
 * unread data resets it, and a proxy whose write fails then reports 502 or 503 instead. @see RFC 9112, 9.6
 */

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** Enough for the response to cross a slow network. Meanwhile, the connection limit treats the connection as idle. */
const LINGER_MS = 1000;

export function lingerAfterEarlyResponse(response: ServerResponse): void {
  // Node's own listener calls `destroySoon` if this is the connection's last response.
  response.prependListener('finish', replaceClose);
}

function replaceClose(this: ServerResponse): void {
  if (this.socket !== null && !this.req.complete) this.socket.destroySoon = closeAfterLingering;
}

function closeAfterLingering(this: Socket): void {
  // The rest of the body stays unread, so it costs nothing. Only this private flag keeps Node from resuming the socket.
  Object.assign(this, { _paused: true });
  this.pause().end();
  const timer = setTimeout(() => this.destroy(), LINGER_MS);
  this.once('close', () => clearTimeout(timer));
}

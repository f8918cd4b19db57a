/** Sends a chunked request body byte by byte to a server in this process. */

import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';

/** Lets the server read before each chunk, because Node merges the chunks of one read. Stops at a response or a close. */
export async function sendTinyChunks(socket: Socket, count: number): Promise<void> {
  socket.setNoDelay();
  for (let sent = 0; sent < count && socket.writable && socket.bytesRead === 0; sent += 1) {
    await setImmediate();
    socket.write('1\r\nx\r\n');
  }
}

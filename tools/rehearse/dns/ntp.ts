/** An NTP server that emulates the Amazon Time Sync Service (169.254.169.123) for `npm run rehearse`. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { INTERNET } from '../types.ts';

const PORT = 123;
/** The size of an NTP packet without extensions. @see RFC 5905, section 7.3 */
const PACKET_BYTES = 48;
/** NTP counts seconds from the beginning of 1900. */
const SECONDS_BEFORE_1970 = 2_208_988_800;
const MODES = { client: 3, server: 4 } as const;
/** The stratum that the AWS service reports. */
const STRATUM = 3;
/** The clock precision in log2 seconds, which is about 1 ms. */
const PRECISION = -10;

export async function startNtpServer(): Promise<{ close(): Promise<void> }> {
  const socket = createSocket('udp4');
  socket.on('message', (message, client) => {
    const reply = ntpReply(message, Date.now());
    if (reply !== undefined) socket.send(reply, client.port, client.address);
  });
  socket.bind(PORT, INTERNET.time);
  await once(socket, 'listening');
  return {
    close: async () => {
      socket.close();
      await once(socket, 'close');
    },
  };
}

/** @returns undefined if the message is not an NTP client request. */
export function ntpReply(message: Buffer, nowMs: number): Buffer | undefined {
  // The first byte holds the mode in its lowest three bits, and the version in the next three.
  const firstByte = message[0] ?? 0;
  if (message.length < PACKET_BYTES || (firstByte & 7) !== MODES.client) return undefined;
  const reply = Buffer.alloc(PACKET_BYTES);
  const version = firstByte & 0b0011_1000;
  reply[0] = version | MODES.server;
  reply[1] = STRATUM;
  // Echo the client's poll interval.
  reply[2] = message[2] ?? 0;
  reply.writeInt8(PRECISION, 3);
  // The reference ID is an IPv4 address.
  reply.set(INTERNET.time.split('.').map(Number), 12);
  // Write the reference, receive and transmit timestamps. The origin timestamp echoes the client's transmit timestamp.
  for (const offset of [16, 32, 40]) writeTime(reply, offset, nowMs);
  message.copy(reply, 24, 40, PACKET_BYTES);
  return reply;
}

function writeTime(message: Buffer, offset: number, nowMs: number): void {
  const seconds = Math.floor(nowMs / 1000);
  message.writeUInt32BE((seconds + SECONDS_BEFORE_1970) % 2 ** 32, offset);
  message.writeUInt32BE(Math.floor(((nowMs % 1000) / 1000) * 2 ** 32), offset + 4);
}

/** A DNS server for UDP and TCP that delegates lookups to a callback. */

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { type Socket as Connection, createServer, type Server } from 'node:net';
import packet, { type DecodedPacket, type Answer as DnsAnswer, type Packet } from 'dns-packet';
import type { Answer, Question } from './answer.ts';

/** The advertised EDNS payload size. Our responses are far smaller. */
const UDP_BYTES_MAX = 4096;
/** The response code for a name that does not exist. */
const NO_SUCH_NAME = 3;
const IDLE_MS_MAX = 10_000;

/** @returns undefined if the name does not exist. */
export type Find = (question: Question, askerAddress: string) => readonly Answer[] | undefined;

export interface NameServer {
  close(): Promise<void>;
}

export async function startNameServer(address: string, port: number, find: Find): Promise<NameServer> {
  const byPackets = createSocket('udp4');
  byPackets.on('message', (message, asker) => {
    const reply = replyTo(message, asker.address, find);
    if (reply !== undefined) byPackets.send(packet.encode(reply), asker.port, asker.address);
  });
  const byConnections = createServer((connection) => serve(connection, find));
  byPackets.bind(port, address);
  byConnections.listen(port, address);
  await Promise.all([once(byPackets, 'listening'), once(byConnections, 'listening')]);
  return { close: () => close(byPackets, byConnections) };
}

function serve(connection: Connection, find: Find): void {
  let received = Buffer.alloc(0);
  connection.setTimeout(IDLE_MS_MAX, () => connection.destroy());
  connection.on('error', () => connection.destroy());
  connection.on('data', (chunk) => {
    received = Buffer.concat([received, chunk]);
    // Each TCP message has a two-byte length prefix.
    while (received.length >= 2 && received.length >= 2 + received.readUInt16BE()) {
      const end = 2 + received.readUInt16BE();
      const reply = replyTo(received.subarray(2, end), connection.remoteAddress ?? '', find);
      received = received.subarray(end);
      if (reply === undefined) return void connection.destroy();
      connection.write(packet.streamEncode(reply));
    }
  });
}

/** @returns undefined if the message is not a valid query. */
function replyTo(message: Buffer, askerAddress: string, find: Find): Packet | undefined {
  const asked = decoded(message);
  const question = asked?.questions?.[0];
  if (asked === undefined || question === undefined || asked.type !== 'query') return undefined;
  const { name, type } = question;
  const answers = find({ name: name.toLowerCase(), type }, askerAddress);
  const extended = asked.additionals?.some((one) => one.type === 'OPT');
  return {
    type: 'response',
    id: asked.id ?? 0,
    flags:
      packet.AUTHORITATIVE_ANSWER |
      packet.RECURSION_AVAILABLE |
      (asked.flag_rd ? packet.RECURSION_DESIRED : 0) |
      (answers === undefined ? NO_SUCH_NAME : 0),
    questions: [question],
    // Preserve the letter case of the queried name.
    answers: (answers ?? []).map((one) => recordOf(one.name === name.toLowerCase() ? { ...one, name } : one)),
    additionals: extended
      ? [
          {
            type: 'OPT',
            name: '.',
            udpPayloadSize: UDP_BYTES_MAX,
            extendedRcode: 0,
            ednsVersion: 0,
            flags: 0,
            flag_do: false,
            options: [],
          },
        ]
      : [],
  };
}

function decoded(message: Buffer): DecodedPacket | undefined {
  try {
    return packet.decode(message);
  } catch {
    return undefined;
  }
}

function recordOf({ name, type, seconds: ttl, value }: Answer): DnsAnswer {
  const head = { name, ttl, class: 'IN' as const };
  switch (type) {
    case 'MX': {
      const [preference, exchange = ''] = value.split(' ');
      return { ...head, type, data: { preference: Number(preference), exchange } };
    }
    // Route 53 quotes TXT values and splits long ones into several strings.
    case 'TXT':
      return { ...head, type, data: [...value.matchAll(/"([^"]*)"/g)].map(([, part = '']) => part) };
    case 'A':
    case 'AAAA':
    case 'CNAME':
    case 'NS':
      return { ...head, type, data: value.replace(/\.$/, '') };
    default:
      throw new RangeError(`record ${name}: got ${type}, allowed: A, AAAA, CNAME, MX, NS, TXT`);
  }
}

async function close(byPackets: Socket, byConnections: Server): Promise<void> {
  const closed = [once(byPackets, 'close'), once(byConnections, 'close')];
  byPackets.close();
  byConnections.close();
  await Promise.all(closed);
}

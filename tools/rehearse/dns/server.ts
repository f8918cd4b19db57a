/** A DNS server for UDP and TCP that delegates lookups to a callback. */

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { type Socket as Connection, createServer, type Server } from 'node:net';
import packet, { type DecodedPacket, type Answer as DnsAnswer, type Packet } from 'dns-packet';
import type { DnsQuery, ResolvedRecord } from './resolver.ts';

/** The advertised EDNS payload size. Our responses are far smaller. */
const UDP_BYTES_MAX = 4096;
/** The response code for a name that does not exist. */
const NXDOMAIN = 3;
const IDLE_TIMEOUT_MS = 10_000;

/** @returns undefined if the name does not exist. */
export type Lookup = (question: DnsQuery, clientAddress: string) => readonly ResolvedRecord[] | undefined;

export interface NameServer {
  close(): Promise<void>;
}

export async function startNameServer(address: string, port: number, lookup: Lookup): Promise<NameServer> {
  const udp = createSocket('udp4');
  udp.on('message', (message, client) => {
    const reply = replyTo(message, client.address, lookup);
    if (reply !== undefined) udp.send(packet.encode(reply), client.port, client.address);
  });
  const tcp = createServer((connection) => serveTcpConnection(connection, lookup));
  udp.bind(port, address);
  tcp.listen(port, address);
  await Promise.all([once(udp, 'listening'), once(tcp, 'listening')]);
  return { close: () => close(udp, tcp) };
}

function serveTcpConnection(connection: Connection, lookup: Lookup): void {
  let received = Buffer.alloc(0);
  connection.setTimeout(IDLE_TIMEOUT_MS, () => connection.destroy());
  connection.on('error', () => connection.destroy());
  connection.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    // Each TCP message has a two-byte length prefix.
    while (received.length >= 2 && received.length >= 2 + received.readUInt16BE()) {
      const end = 2 + received.readUInt16BE();
      const reply = replyTo(received.subarray(2, end), connection.remoteAddress ?? '', lookup);
      received = received.subarray(end);
      if (reply === undefined) return void connection.destroy();
      connection.write(packet.streamEncode(reply));
    }
  });
}

/** @returns undefined if the message is not a valid query. */
function replyTo(message: Buffer, clientAddress: string, lookup: Lookup): Packet | undefined {
  const query = tryDecode(message);
  const question = query?.questions?.[0];
  if (query === undefined || question === undefined || query.type !== 'query') return undefined;
  const { name, type } = question;
  const records = lookup({ name: name.toLowerCase(), type }, clientAddress);
  const usesEdns = query.additionals?.some((record) => record.type === 'OPT');
  return {
    type: 'response',
    id: query.id ?? 0,
    flags:
      packet.AUTHORITATIVE_ANSWER |
      packet.RECURSION_AVAILABLE |
      (query.flag_rd ? packet.RECURSION_DESIRED : 0) |
      (records === undefined ? NXDOMAIN : 0),
    questions: [question],
    // Preserve the letter case of the queried name.
    answers: (records ?? []).map((record) =>
      toDnsAnswer(record.name === name.toLowerCase() ? { ...record, name } : record),
    ),
    additionals: usesEdns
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

function tryDecode(message: Buffer): DecodedPacket | undefined {
  try {
    return packet.decode(message);
  } catch {
    return undefined;
  }
}

function toDnsAnswer({ name, type, seconds: ttl, value }: ResolvedRecord): DnsAnswer {
  const commonFields = { name, ttl, class: 'IN' as const };
  switch (type) {
    case 'MX': {
      const [preference, exchange = ''] = value.split(' ');
      return { ...commonFields, type, data: { preference: Number(preference), exchange } };
    }
    // Route 53 quotes TXT values and splits long ones into several strings.
    case 'TXT':
      return { ...commonFields, type, data: [...value.matchAll(/"([^"]*)"/g)].map(([, part = '']) => part) };
    case 'A':
    case 'AAAA':
    case 'CNAME':
    case 'NS':
      return { ...commonFields, type, data: value.replace(/\.$/, '') };
    default:
      throw new RangeError(`record ${name}: got ${type}, allowed: A, AAAA, CNAME, MX, NS, TXT`);
  }
}

async function close(udp: Socket, tcp: Server): Promise<void> {
  const closed = [once(udp, 'close'), once(tcp, 'close')];
  udp.close();
  tcp.close();
  await Promise.all(closed);
}

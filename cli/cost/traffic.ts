/** Turns a number of users and a traffic mix into the monthly quantities that AWS bills. */

import type { PublicService, RequestKind, TrafficMix } from '../../regions/traffic.ts';
import {
  COMMAND_BYTES,
  CROSS_ZONE_SHARE,
  DATABASE_CROSS_ZONE_BYTES,
  ECDSA_SAVED_BYTES,
  HANDSHAKE_BYTES,
  REUSED_CONNECTION_REQUESTS,
  SYNC_DATABASE_TRAFFIC_RATIO,
} from './assumptions.ts';
import { SECONDS_PER_MONTH } from './prices.ts';

export const DAYS_PER_MONTH = SECONDS_PER_MONTH / 86_400;

export interface Load {
  readonly users: number;
  readonly mix: TrafficMix;
  /** Replaces the mix's connection counts. With `none`, every request opens a connection. */
  readonly connectionReuse?: 'high' | 'none' | undefined;
  readonly hasEcdsa?: boolean;
}

const NO_TRAFFIC = {
  requests: 0,
  connections: 0,
  /** Requests that write to the database. */
  writes: 0,
  signatures: 0,
  /** Requests that call a dbwriter: writes, and signatures, which update their session. */
  commands: 0,
  passwordHashes: 0,
  emails: 0,
  /** Sent to clients, including TLS handshakes. */
  sentGb: 0,
  receivedGb: 0,
  logsGb: 0,
  crossZoneGb: 0,
};

/** Totals for one month. */
export type Traffic = Readonly<typeof NO_TRAFFIC>;

export function estimateTraffic({ users, mix, connectionReuse, hasEcdsa }: Load, service: PublicService): Traffic {
  const deviceDays = users * mix.devicesPerUser * DAYS_PER_MONTH;
  const kinds = Object.entries(mix.requests).filter(([, kind]) => kind.service === service);
  const total = (each: (kind: RequestKind, name: string) => number | boolean | undefined) =>
    kinds.reduce((sum, [name, kind]) => sum + deviceDays * kind.perDeviceDay * Number(each(kind, name) ?? 0), 0);
  const requests = total(() => 1);
  const expected = deviceDays * mix.connectionsPerDeviceDay[service];
  const reused = Math.min(expected, requests / REUSED_CONNECTION_REQUESTS);
  const connections = { expected, high: reused, none: Math.max(expected, requests) }[connectionReuse ?? 'expected'];
  const requestBytes = total((kind) => kind.requestBytes);
  const responseBytes = total((kind) => kind.responseBytes);
  const logBytes = total((kind) => kind.logBytes);
  const syncDatabaseBytes = (requestBytes + responseBytes) * SYNC_DATABASE_TRAFFIC_RATIO * CROSS_ZONE_SHARE;
  const databaseBytes = service === 'storage' ? syncDatabaseBytes : requests * DATABASE_CROSS_ZONE_BYTES;
  const handshakeBytes = HANDSHAKE_BYTES.sent - (hasEcdsa ? ECDSA_SAVED_BYTES : 0);
  return {
    requests,
    connections,
    writes: total((kind) => kind.writes),
    signatures: total((kind) => kind.signs),
    commands: service === 'storage' ? 0 : total((kind) => kind.writes || kind.signs),
    passwordHashes: total((_, name) => name === 'login' || name === 'sign-up'),
    emails: total((kind) => kind.emails),
    sentGb: (responseBytes + connections * handshakeBytes) / 1e9,
    receivedGb: (requestBytes + connections * HANDSHAKE_BYTES.received) / 1e9,
    logsGb: logBytes / 1e9,
    crossZoneGb: (databaseBytes + logBytes * CROSS_ZONE_SHARE) / 1e9,
  };
}

export function sumTraffic(...parts: readonly Traffic[]): Traffic {
  const sum = { ...NO_TRAFFIC };
  for (const field of Object.keys(sum) as (keyof Traffic)[]) for (const part of parts) sum[field] += part[field];
  return sum;
}

/** What dbwriters receive, and what they replicate to each other region. */
export function commandsGb({ commands }: Traffic): number {
  return (commands * COMMAND_BYTES) / 1e9;
}

/** The average rate of accounts and token requests. */
export function accountsRequestRate(load: Load): number {
  return (estimateTraffic(load, 'accounts').requests + estimateTraffic(load, 'tokens').requests) / SECONDS_PER_MONTH;
}

export function storedGb({ users, mix }: Load): number {
  return (users * mix.storedBytesPerUser) / 1e9;
}

/** What `picl-idp cost` assumes in addition to the requests in regions/traffic.ts. Values are estimates unless stated. */

import { SECONDS_PER_MONTH } from './prices.ts';

/** Average request rate of one webhead (public API instance). */
export const REQUESTS_PER_SECOND_PER_WEBHEAD = 3;
/** Average request rate of a box (the single-host deployment). */
export const REQUESTS_PER_SECOND_PER_BOX = 0.1;

/**
 * A full TLS 1.3 handshake. With post-quantum key exchange, a Node server sends 2,200 bytes (measured) besides its
 * certificate chain. Resumed sessions and HTTP/2's header compression save bytes, and TCP and TLS framing add some.
 * None of these is counted.
 */
export const HANDSHAKE_BYTES = { sent: 6000, received: 2000 };
/** What an ECDSA chain and signature save of `HANDSHAKE_BYTES.sent`. */
export const ECDSA_SAVED_BYTES = 1300;
/** The idle timeout in app/host/units/picl-idp.caddyfile. */
export const BOX_IDLE_TIMEOUT_SECONDS = 175;
/** A Sync request's traffic with the database, as a multiple of its traffic with the client (measured). */
export const SYNC_DATABASE_TRAFFIC_RATIO = 1.27;
/** Requests per connection at the low end of the price range. */
export const REUSED_CONNECTION_REQUESTS = 10;
/** The share of calls that go to another of the three zones. AWS does not bill those to or from an ALB. */
export const CROSS_ZONE_SHARE = 2 / 3;
/** Per accounts or token request: from the service to the database, and between its replicas. */
export const DATABASE_CROSS_ZONE_BYTES = 2500;
/** One call to a keysigner or dbwriter, or the replication of its write. */
export const COMMAND_BYTES = 3000;
/** Push messages and email through the NAT gateway, with their handshakes, per write to an account. */
export const NAT_BYTES_PER_WRITE = 20_000;
/** Route 53 runs about 16 checkers for a health check, and each of their requests opens a connection. */
export const HEALTH_CHECKERS = 16;
/** Compression ratio of archived logs (compressed size / original size). */
export const LOG_COMPRESSION_RATIO = 0.1;
export const LOG_RETENTION_MONTHS = 12;

/** CPU time in ms, from "Sizes" in docs/aws/topology.md. */
export const CPU_MS = { request: 1.3, passwordHash: 185, signature: 1.4, command: 4 };
/** CPU time in ms of a Sync request on MySQL under load, from `mysql.storage.today` on the EPYC host. */
export const SYNC_CPU_MS = { service: { read: 0.18, write: 0.3 }, database: { read: 0.18, write: 0.4 } };
/** How long a request occupies the one thread of a box's Sync storage, from "Users on one box" in docs/benchmarks.md. */
export const BOX_STORAGE_THREAD_MS = 1.65;
/**
 * The uploads per second that one Sync database is trusted with: half of the 41,000 write statements that Aurora's paper
 * of 2017 reports for 1 TB, at three such statements for each upload. Uploads that share statements still change three
 * rows each.
 */
export const SYNC_UPLOADS_PER_SECOND_MAX = 6800;
/** The redo log of an upload (measured on MySQL), by which Aurora's continuous backup grows. */
export const REDO_BYTES_PER_UPLOAD = 10_000;
/** An Aurora capacity unit has 2 GiB, and a memory-optimized class 8 GiB for each vCPU. */
export const ACUS_PER_VCPU = 4;
/** The CPU utilization that Auto Scaling keeps. */
export const TARGET_UTILIZATION = 0.5;
/** A backup puts a copy of the databases, and then its archive, on the same volume. */
export const BOX_VOLUME_USE_MAX = 1 / 3;

/** Backup size as a fraction of volume size: the used blocks plus a few days of changes. */
export const BACKUP_SIZE_RATIO = 0.5;
/** The size of the accounts' Aurora volume. Backups beyond the free first day are assumed to take as much again. */
export const AURORA_GB = 100;
/** Aurora I/Os in one region for each of its requests, including replicated writes. Most reads are cached. */
export const AURORA_IOS_PER_REQUEST = 2;
/** Services commit a replication position several times a second, even without requests. */
export const AURORA_IDLE_MILLION_IOS = (30 * SECONDS_PER_MONTH) / 1e6;
/** Snapshot size of one AMI. */
export const IMAGE_GB = 8;
/** What one load balancer capacity unit (LCU) covers: new connections per second, or open ones. */
export const CONNECTIONS_PER_CAPACITY_UNIT = { new: 25, open: 3000 };

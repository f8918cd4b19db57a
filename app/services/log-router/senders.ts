/**
 * Starts the consumers of the log router's disk queue, which send to OpenSearch, the S3 archive and CloudWatch. Each
 * consumer reads every line independently.
 */

import { join } from 'node:path';
import type { Log } from '../../platform/log/log.ts';
import type { Environment } from '../../platform/settings/config.ts';
import { OBJECT_BYTES_MAX, sendToArchive } from './archive/send-to-archive.ts';
import { openBucket } from './archive/store-object.ts';
import { bucketUrl, createRequestSigner, findCredentials } from './aws-requests.ts';
import type { LogRouterConfig } from './config.ts';
import { openCloudWatch } from './metrics/cloudwatch.ts';
import { sendMetrics } from './metrics/send-metrics.ts';
import { openQueue, type Queue } from './queue/open-queue.ts';
import { createSearchClient, type LineToStore } from './search/client.ts';
import { createDelivery } from './search/deliver.ts';
import { createDeadLetterFile } from './search/refused-lines.ts';
import { MAX_CONCURRENT_BULKS, sendToSearch } from './search/send-to-search.ts';

/** Size of the retry queue for lines that fail while OpenSearch accepts others. */
const RETRY_QUEUE_BYTES_MAX = 2 ** 29;
const RETRY_INTERVAL_MS = 5000;
/** Limits an archive object to this fraction of the queue, because its lines occupy the queue until it is uploaded. */
const MAX_OBJECT_FRACTION = 1 / 4;
const LOOPBACK = ['127.0.0.1', '[::1]', 'localhost'];

interface SendersOptions {
  readonly config: LogRouterConfig;
  readonly environment: Environment;
  readonly queue: Queue;
  readonly log: Log;
}

/**
 * Starts the configured senders.
 * @returns a function that stops them. Unfinished work is resent after the next start.
 */
export async function startSenders({ config, environment, queue, log }: SendersOptions): Promise<() => Promise<void>> {
  const { LOG_ROUTER_NAME: name, LOG_ROUTER_QUEUE_FOLDER: folder, LOG_ROUTER_QUEUE_BYTES_MAX: queueBytes } = config;
  const shutdown = new AbortController();
  const common = { name, now: Date.now, signal: shutdown.signal, log };
  const client = await connectToOpenSearch(config);
  const bucket = await openArchive(config, environment);
  const cloudWatch = await openMetrics(config);
  const search = await queue.openReader('search');
  const archive = bucket && (await queue.openReader('archive'));
  const metricsReader = cloudWatch && (await queue.openReader('metrics', { isWaitedFor: false }));

  const deadLetterFile = createDeadLetterFile(folder);
  const retryQueue = await openQueue({
    folder: join(folder, 'postponed'),
    bytesMax: RETRY_QUEUE_BYTES_MAX,
    spaceTimeoutMs: 0,
    now: Date.now,
    log,
  });
  const retryReader = await retryQueue.openReader('search');
  const postpone = (lines: readonly LineToStore[]) => retryQueue.appendAgain(lines.map(({ source }) => source));
  const deliver = createDelivery({ client, refused: deadLetterFile, postpone, log });
  const searchOptions = { ...common, client, deliver, daysKept: config.LOG_ROUTER_SEARCH_DAYS_KEPT };
  // An unexpected error in a sender crashes the process, and systemd restarts it.
  const running = [
    sendToSearch({ ...searchOptions, reader: search }),
    // A second OpenSearch sender reads the retry queue. Lines that fail again return to the end of that queue.
    sendToSearch({ ...searchOptions, reader: retryReader, pauseMs: RETRY_INTERVAL_MS }),
  ];
  if (archive !== undefined && bucket !== undefined) {
    const objectBytesMax = Math.min(OBJECT_BYTES_MAX, queueBytes * MAX_OBJECT_FRACTION);
    running.push(sendToArchive({ ...common, reader: archive, bucket, folder, objectBytesMax }));
  }
  if (metricsReader !== undefined && cloudWatch !== undefined) {
    const others = { search, ...(archive && { archive }) };
    const { put } = cloudWatch;
    running.push(
      sendMetrics({ ...common, reader: metricsReader, others, takeRefusedCount: deadLetterFile.takeCount, put }),
    );
  }
  return async () => {
    shutdown.abort();
    queue.wake();
    retryQueue.wake();
    await Promise.all([client.close(), bucket?.close()]);
    cloudWatch?.close();
    await Promise.all(running);
    await retryQueue.close();
  };
}

async function connectToOpenSearch({ LOG_ROUTER_SEARCH_URL: url, LOG_ROUTER_SEARCH_REGION: region }: LogRouterConfig) {
  const { protocol, hostname } = new URL(url);
  // Requests are unsigned only for an OpenSearch on loopback, as in tests or a single-host deployment.
  const isLocal = protocol === 'http:' && LOOPBACK.includes(hostname);
  const sign = isLocal
    ? undefined
    : await createRequestSigner({ service: 'es', region, credentials: await findCredentials(), now: Date.now });
  // One spare connection, so that no request waits for another.
  return createSearchClient({ url, sign, connectionsMax: MAX_CONCURRENT_BULKS + 1 });
}

async function openArchive(config: LogRouterConfig, environment: Environment) {
  const { LOG_ROUTER_ARCHIVE_BUCKET: name, LOG_ROUTER_REGION: region } = config;
  if (name === undefined) return undefined;
  const sign = await createRequestSigner({
    service: 's3',
    region,
    credentials: await findCredentials(),
    now: Date.now,
  });
  return openBucket({ url: bucketUrl(name, region, environment), sign });
}

async function openMetrics(config: LogRouterConfig) {
  const { LOG_ROUTER_METRICS_NAMESPACE: namespace, LOG_ROUTER_REGION: region } = config;
  return namespace === undefined ? undefined : openCloudWatch({ namespace, region });
}

/**
 * Stores the journal (the account changes that a restore must not undo) in CloudWatch Logs. A log group is append-only
 * for its writers, so a compromised service cannot change or delete earlier entries.
 */

import type { LineLog } from './entries.ts';

/** The only log stream that the dbwriter's IAM role may write to. */
const STREAM = 'entries';
/**
 * Timeout of a write. Only the dbwriter process that holds a time-limited lease writes the journal. The timeout must be
 * shorter than that lease, or another process could take over while the write is still in progress.
 */
const WRITE_TIMEOUT_MS = 10_000;
const PAGE_TIMEOUT_MS = 120_000;

export function createCloudWatchLog(arn: string): LineLog {
  const [, , , region = '', , , logGroupName] = arn.split(':');
  const stream = { logGroupName, logStreamName: STREAM };
  let connection: ReturnType<typeof connect> | undefined;
  return {
    append: async (lines) => {
      connection ??= connect(region);
      const { sdk, client } = await connection;
      // Use the current time instead of the event's, because CloudWatch rejects timestamps older than two weeks.
      const logEvents = lines.map((message) => ({ message, timestamp: Date.now() }));
      const put = () => client.send(new sdk.PutLogEventsCommand({ ...stream, logEvents }), timeoutOptions());
      const { rejectedLogEventsInfo: rejected = {} } = await put().catch(async (error: unknown) => {
        if (!(error instanceof sdk.ResourceNotFoundException)) throw error;
        await client.send(new sdk.CreateLogStreamCommand(stream), timeoutOptions());
        return put();
      });
      if (Object.keys(rejected).length > 0)
        throw new Error(`${arn} rejected the timestamps from this host: correct its clock`);
    },
    read: async function* (startTime) {
      connection ??= connect(region);
      const { sdk, client } = await connection;
      let nextToken: string | undefined;
      do {
        const page = await client.send(
          new sdk.FilterLogEventsCommand({ logGroupName, startTime, nextToken }),
          timeoutOptions(PAGE_TIMEOUT_MS),
        );
        yield* (page.events ?? []).map(({ message = '' }) => message);
        ({ nextToken } = page);
      } while (nextToken !== undefined);
    },
  };
}

async function connect(region: string) {
  const { default: sdk } = await import('@aws-sdk/client-cloudwatch-logs');
  return { sdk, client: new sdk.CloudWatchLogsClient({ region }) };
}

function timeoutOptions(timeoutMs = WRITE_TIMEOUT_MS) {
  return { abortSignal: AbortSignal.timeout(timeoutMs) };
}

/** Long-polls an Amazon SQS queue and passes each message to a handler. */

import { setTimeout as wait } from 'node:timers/promises';
import type { Log } from '../log/log.ts';
import { parseBoundedJson } from '../text/json-depth.ts';

const LONG_POLL_SECONDS = 20;
const MESSAGES_PER_POLL = 10;
const RETRY_MS = 5000;

interface QueueReaderOptions {
  readonly queueUrl: string;
  /** @default AWS_REGION */
  readonly region?: string;
  readonly log: Log;
  /** The pause after an error. @default 5 s */
  readonly retryMs?: number;
  /** A message is deleted only after this resolves. If it rejects, SQS redelivers the message. */
  readonly onMessage: (body: string) => Promise<void>;
}

/** Starts polling. Errors are logged, and polling resumes after a delay. */
export async function readQueue(options: QueueReaderOptions): Promise<{ stop(): Promise<void> }> {
  const { queueUrl: QueueUrl, region, log, onMessage, retryMs = RETRY_MS } = options;
  const { default: sqs } = await import('@aws-sdk/client-sqs');
  const { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } = sqs;
  const client = new SQSClient(region === undefined ? {} : { region });
  const stopping = new AbortController();
  const { signal } = stopping;
  const request = { QueueUrl, MaxNumberOfMessages: MESSAGES_PER_POLL, WaitTimeSeconds: LONG_POLL_SECONDS };

  const poll = async () => {
    while (!signal.aborted) {
      try {
        const { Messages = [] } = await client.send(new ReceiveMessageCommand(request), { abortSignal: signal });
        const results = await Promise.allSettled(
          Messages.map(async ({ Body, ReceiptHandle }) => {
            await onMessage(Body ?? '');
            await client.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
          }),
        );
        const failed = results.find(({ status }) => status === 'rejected');
        if (failed?.status === 'rejected') throw failed.reason;
      } catch (error) {
        if (signal.aborted) return;
        log.error({ err: error, queueUrl: QueueUrl }, 'failed to receive or handle a queue message');
        await wait(retryMs, undefined, { signal }).catch(() => undefined);
      }
    }
  };

  const polling = poll();
  return {
    stop: async () => {
      stopping.abort();
      await polling;
      client.destroy();
    },
  };
}

/**
 * Parses a message body, unwrapping the SNS envelope if there is one. Returns undefined for invalid or too deeply
 * nested JSON.
 */
export function readTopicMessage(body: string): unknown {
  try {
    const outer: unknown = parseBoundedJson(body);
    const message = typeof outer === 'object' && outer !== null ? Reflect.get(outer, 'Message') : undefined;
    return typeof message === 'string' ? parseBoundedJson(message) : outer;
  } catch {
    return undefined;
  }
}

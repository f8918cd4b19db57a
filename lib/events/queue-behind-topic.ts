/** An SQS queue that subscribes to an SNS topic, with a dead-letter queue. */

import { CfnSubscription } from 'aws-cdk-lib/aws-sns';
import { CfnQueue, CfnQueuePolicy } from 'aws-cdk-lib/aws-sqs';
import type { Construct } from 'constructs';
import { DAY_SECONDS } from '../../app/platform/durations.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { queueArn } from '../model/names.ts';
import { allowedTo, onlyOverTls, policy } from '../model/policy.ts';

const RETENTION_DAYS = 14;
const LONG_POLL_SECONDS = 20;

interface QueueBehindTopicProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly topicArn: string;
  /** The names of the main queue and the dead-letter queue. */
  readonly names: { readonly queue: string; readonly dead: string };
  /** The construct ID of each resource. */
  readonly ids: Readonly<Record<'queue' | 'queuePolicy' | 'dead' | 'deadPolicy' | 'subscription', string>>;
  /** The queue's visibility timeout. */
  readonly visibilitySeconds: number;
  /** The number of receives after which a message moves to the dead-letter queue. */
  readonly receivesMax: number;
}

/** Creates both queues with a retention of two weeks, and subscribes the main queue to the topic. */
export function addQueueBehindTopic(scope: Construct, props: QueueBehindTopicProps): void {
  const { environment, region, topicArn, names, ids, visibilitySeconds, receivesMax } = props;
  const commonProps = { messageRetentionPeriod: RETENTION_DAYS * DAY_SECONDS, sqsManagedSseEnabled: true };
  const deadLetterQueue = new CfnQueue(scope, ids.dead, { queueName: names.dead, ...commonProps });
  const deadLetterTargetArn = queueArn(environment, region, names.dead);
  const queue = new CfnQueue(scope, ids.queue, {
    queueName: names.queue,
    ...commonProps,
    visibilityTimeout: visibilitySeconds,
    receiveMessageWaitTimeSeconds: LONG_POLL_SECONDS,
    redrivePolicy: { deadLetterTargetArn, maxReceiveCount: receivesMax },
  });
  queue.addResourceDependency(deadLetterQueue);
  const arn = queueArn(environment, region, names.queue);
  const queuePolicy = new CfnQueuePolicy(scope, ids.queuePolicy, {
    queues: [queue.ref],
    policyDocument: policy([
      allowedTo({ Service: 'sns.amazonaws.com' }, ['sqs:SendMessage'], [arn], {
        ArnEquals: { 'aws:SourceArn': topicArn },
      }),
      onlyOverTls('sqs:*', arn),
    ]),
  });
  new CfnQueuePolicy(scope, ids.deadPolicy, {
    queues: [deadLetterQueue.ref],
    policyDocument: policy([onlyOverTls('sqs:*', deadLetterTargetArn)]),
  });
  const subscription = new CfnSubscription(scope, ids.subscription, { topicArn, protocol: 'sqs', endpoint: arn });
  subscription.addResourceDependency(queuePolicy);
}

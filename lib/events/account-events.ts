/**
 * The SNS topic and SQS queue that deliver account events, such as password changes, from dbwriters (the service that
 * writes accounts) to a region's Sync token servers.
 */

import { CfnTopic, CfnTopicPolicy } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { deadEventQueueName, eventQueueName, eventTopicName } from '../model/names.ts';
import { onlyOverTls, policy } from '../model/policy.ts';
import { addQueueBehindTopic } from './queue-behind-topic.ts';

/**
 * The queue's visibility timeout. Events revoke old credentials, so SQS must redeliver them quickly if a token server
 * crashes. Processing takes only seconds.
 */
const VISIBILITY_TIMEOUT_SECONDS = 15;
/**
 * The number of deliveries before an event moves to the dead-letter queue, which allows about four hours of retries.
 * Processing an event may need a global Cassandra quorum, so it can fail for as long as the regions are partitioned.
 */
const MAX_RECEIVE_COUNT = 1000;
/** The key that AWS manages for SNS. */
const SNS_MANAGED_KEY = 'alias/aws/sns';

export interface AccountEventsProps {
  readonly environment: Environment;
  readonly region: Region;
}

/**
 * Delivers a region's account events at least once.
 * Resources: a topic that dbwriters publish to, a queue that token servers consume, and a dead-letter queue.
 * Failure behavior: during an SNS outage, events stay in Cassandra and dbwriters publish them later. While token
 * servers are down, events stay in the queue for up to two weeks.
 */
export class AccountEvents extends Construct {
  readonly topicArn: string;

  constructor(scope: Construct, id: string, { environment, region }: AccountEventsProps) {
    super(scope, id);
    const topic = new CfnTopic(this, 'Topic', {
      topicName: eventTopicName(environment),
      kmsMasterKeyId: SNS_MANAGED_KEY,
    });
    this.topicArn = topic.ref;
    new CfnTopicPolicy(this, 'TopicPolicy', {
      topics: [topic.ref],
      policyDocument: policy([onlyOverTls('sns:Publish', topic.ref)]),
    });
    addQueueBehindTopic(this, {
      environment,
      region,
      topicArn: topic.ref,
      names: { queue: eventQueueName(environment), dead: deadEventQueueName(environment) },
      ids: {
        queue: 'Queue',
        queuePolicy: 'QueuePolicy',
        dead: 'Dead',
        deadPolicy: 'DeadPolicy',
        subscription: 'ToQueue',
      },
      visibilitySeconds: VISIBILITY_TIMEOUT_SECONDS,
      receivesMax: MAX_RECEIVE_COUNT,
    });
  }
}

/**
 * A region's SES identity, and the queue of bounce and complaint notifications. Dbwriters (the service that writes
 * accounts and sends email) consume the queue.
 */

import { CfnRecordSet } from 'aws-cdk-lib/aws-route53';
import { CfnConfigurationSet, CfnConfigurationSetEventDestination, CfnEmailIdentity } from 'aws-cdk-lib/aws-ses';
import { CfnTopic, CfnTopicPolicy } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { addQueueBehindTopic } from '../events/queue-behind-topic.ts';
import { bounceQueueName, deadBounceQueueName } from '../model/names.ts';
import { allowedTo, onlyOverTls, topicPolicy } from '../model/policy.ts';
import { reusesIdentity } from '../services/sends-mail.ts';

const DKIM_TTL_SECONDS = '1800';
/** A dbwriter processes a message in seconds. If it crashes, SQS redelivers the message after this timeout. */
const VISIBILITY_TIMEOUT_SECONDS = 60;
const MAX_RECEIVE_COUNT = 5;

export interface MailProps {
  readonly environment: Environment;
  readonly region: Region;
}

/**
 * Sends email through SES and delivers bounces and complaints to the region's dbwriters.
 * Resources: a domain identity with three DKIM records, unless an existing identity is reused; a configuration set that
 * requires TLS; an SNS topic, an SQS queue and a dead-letter queue for notifications.
 * Failure behavior: during an SES outage, requests still succeed, and their emails are queued and retried.
 * While dbwriters are down, notifications stay in the queue for up to two weeks.
 */
export class Mail extends Construct {
  constructor(scope: Construct, id: string, { environment, region }: MailProps) {
    super(scope, id);
    const { name } = environment;
    const configurationSet = new CfnConfigurationSet(this, 'ConfigurationSet', {
      name,
      deliveryOptions: { tlsPolicy: 'REQUIRE' },
      reputationOptions: { reputationMetricsEnabled: true },
      suppressionOptions: { suppressedReasons: ['BOUNCE', 'COMPLAINT'] },
    });
    if (!reusesIdentity(environment, region)) this.addIdentity(environment, configurationSet.ref);
    addQueueBehindTopic(this, {
      environment,
      region,
      topicArn: this.addTopic(environment, region, configurationSet.ref),
      names: { queue: bounceQueueName(environment), dead: deadBounceQueueName(environment) },
      ids: {
        queue: 'BounceQueue',
        queuePolicy: 'BounceQueuePolicy',
        dead: 'DeadBounces',
        deadPolicy: 'DeadBouncesPolicy',
        subscription: 'BouncesToQueue',
      },
      visibilitySeconds: VISIBILITY_TIMEOUT_SECONDS,
      receivesMax: MAX_RECEIVE_COUNT,
    });
  }

  private addIdentity({ publicZone }: Environment, configurationSetName: string): void {
    const identity = new CfnEmailIdentity(this, 'Identity', {
      emailIdentity: publicZone.name,
      dkimAttributes: { signingEnabled: true },
      dkimSigningAttributes: { nextSigningKeyLength: 'RSA_2048_BIT' },
      configurationSetAttributes: { configurationSetName },
    });
    const dkimRecords = [
      [identity.attrDkimDnsTokenName1, identity.attrDkimDnsTokenValue1],
      [identity.attrDkimDnsTokenName2, identity.attrDkimDnsTokenValue2],
      [identity.attrDkimDnsTokenName3, identity.attrDkimDnsTokenValue3],
    ] as const;
    dkimRecords.forEach(([recordName, value], index) => {
      new CfnRecordSet(this, `Dkim${index + 1}`, {
        hostedZoneId: publicZone.id,
        name: recordName,
        type: 'CNAME',
        ttl: DKIM_TTL_SECONDS,
        resourceRecords: [value],
      });
    });
  }

  private addTopic({ account }: Environment, region: Region, configurationSetName: string): string {
    const topic = new CfnTopic(this, 'Bounces');
    const policy = new CfnTopicPolicy(this, 'BouncesPolicy', {
      topics: [topic.ref],
      policyDocument: topicPolicy([
        allowedTo({ Service: 'ses.amazonaws.com' }, ['sns:Publish'], [topic.ref], {
          StringEquals: { 'aws:SourceAccount': account },
        }),
        onlyOverTls('sns:Publish', topic.ref),
      ]),
    });
    const destination = new CfnConfigurationSetEventDestination(this, 'BouncesOfSet', {
      configurationSetName,
      eventDestination: {
        name: `bounces-${region.name}`,
        enabled: true,
        matchingEventTypes: ['bounce', 'complaint'],
        snsDestination: { topicArn: topic.ref },
      },
    });
    // SES immediately publishes a test message, which fails unless the topic policy already exists.
    destination.addResourceDependency(policy);
    return topic.ref;
  }
}

/** Alarms for SES, the bounce and account event queues, WAF and NAT gateways. */

import { HOUR_SECONDS } from '../../app/platform/durations.ts';
import type { Alarms, Metric } from './alarms.ts';

/** AWS reviews the account above this rate, and may pause sending at 10%. */
const BOUNCE_RATE_MAX = 0.05;
/** AWS reviews the account above this rate, and may pause sending at 0.5%. */
const COMPLAINT_RATE_MAX = 0.001;
const FIVE_MINUTES_SECONDS = 300;
const BLOCKED_REQUESTS_MAX = 5000;
/**
 * The threshold for redeliveries per five minutes. A single event that keeps failing is redelivered about 20 times in
 * that period, which is enough to fire the alarm.
 */
const REDELIVERIES_MAX = 10;

/** Alarms for high bounce and complaint rates, and for unprocessed bounce notifications. */
export function addMailAlarms(
  alarms: Alarms,
  { bounceQueueName, deadLetterQueueName }: { bounceQueueName: string; deadLetterQueueName: string },
): void {
  const reputation = (name: string) => ({ namespace: 'AWS/SES', name, statistic: 'Average' });
  alarms.add('MailBounces', {
    title: 'SES bounce rate is high',
    metric: reputation('Reputation.BounceRate'),
    when: 'above',
    threshold: BOUNCE_RATE_MAX,
    periods: 1,
    periodSeconds: HOUR_SECONDS,
  });
  alarms.add('MailComplaints', {
    title: 'SES complaint rate is high',
    metric: reputation('Reputation.ComplaintRate'),
    when: 'above',
    threshold: COMPLAINT_RATE_MAX,
    periods: 1,
    periodSeconds: HOUR_SECONDS,
  });
  addQueueAlarms(alarms, {
    ids: { waiting: 'BouncesWait', dead: 'BouncesDead' },
    titles: { waiting: 'Bounce queue is backed up', dead: 'Bounce dead-letter queue is not empty' },
    names: { waiting: bounceQueueName, dead: deadLetterQueueName },
    ageSecondsMax: HOUR_SECONDS,
  });
}

/** Alarms for unprocessed account events. Old credentials stay valid until a token server processes the event. */
export function addEventAlarms(
  alarms: Alarms,
  { queueName, deadLetterQueueName }: { queueName: string; deadLetterQueueName: string },
): void {
  addQueueAlarms(alarms, {
    ids: { waiting: 'EventsWait', dead: 'EventsDead' },
    titles: { waiting: 'Account event queue is backed up', dead: 'Account event dead-letter queue is not empty' },
    names: { waiting: queueName, dead: deadLetterQueueName },
    ageSecondsMax: FIVE_MINUTES_SECONDS,
  });
  // ApproximateAgeOfOldestMessage ignores messages that were received three times, so retries need a separate alarm.
  alarms.add('EventsComeBack', {
    title: 'Account events are failing repeatedly',
    metric: {
      expression: 'received - FILL(done, 0)',
      label: 'events received but not deleted',
      of: {
        received: queueMetric(queueName, { name: 'NumberOfMessagesReceived', statistic: 'Sum' }),
        done: queueMetric(queueName, { name: 'NumberOfMessagesDeleted', statistic: 'Sum' }),
      },
    },
    when: 'above',
    threshold: REDELIVERIES_MAX,
    periods: 3,
    outOf: 4,
    periodSeconds: FIVE_MINUTES_SECONDS,
  });
}

/** In each field, `waiting` is for the main queue's backlog and `dead` is for the dead-letter queue. */
interface QueueAlarms {
  readonly ids: { readonly waiting: string; readonly dead: string };
  readonly titles: { readonly waiting: string; readonly dead: string };
  readonly names: { readonly waiting: string; readonly dead: string };
  readonly ageSecondsMax: number;
}

/** Alarms for a queue's backlog and its dead-letter queue. */
function addQueueAlarms(alarms: Alarms, { ids, titles, names, ageSecondsMax }: QueueAlarms): void {
  alarms.add(ids.waiting, {
    title: titles.waiting,
    metric: queueMetric(names.waiting, { name: 'ApproximateAgeOfOldestMessage', statistic: 'Maximum' }),
    when: 'above',
    threshold: ageSecondsMax,
    periods: 3,
    periodSeconds: FIVE_MINUTES_SECONDS,
  });
  alarms.add(ids.dead, {
    title: titles.dead,
    metric: queueMetric(names.dead, { name: 'ApproximateNumberOfMessagesVisible', statistic: 'Maximum' }),
    when: 'above',
    threshold: 0,
    periods: 1,
    periodSeconds: FIVE_MINUTES_SECONDS,
  });
}

function queueMetric(queueName: string, metric: Pick<Metric, 'name' | 'statistic'>): Metric {
  return { namespace: 'AWS/SQS', dimensions: { QueueName: queueName }, ...metric };
}

/** An alarm for many blocked requests: a flood, or clients that the firewall blocks by mistake. */
export function addFirewallAlarm(
  alarms: Alarms,
  { aclName, region, nameSuffix }: { aclName: string; region: string; nameSuffix?: string },
): void {
  alarms.add(`${nameSuffix ?? ''}FirewallBlocks`, {
    title: 'WAF is blocking many requests',
    ...(nameSuffix === undefined ? {} : { nameSuffix }),
    metric: {
      namespace: 'AWS/WAFV2',
      name: 'BlockedRequests',
      statistic: 'Sum',
      dimensions: { WebACL: aclName, Region: region, Rule: 'ALL' },
    },
    when: 'above',
    threshold: BLOCKED_REQUESTS_MAX,
    periods: 3,
    outOf: 4,
    periodSeconds: FIVE_MINUTES_SECONDS,
  });
}

/** Alarms for NAT gateways that have no ports left for new connections. */
export function addNatAlarms(
  alarms: Alarms,
  natGateways: readonly { slot: number; gatewayId: string; zoneId: string }[],
): void {
  for (const { slot, gatewayId, zoneId } of natGateways) {
    alarms.add(`NatFullInSlot${slot}`, {
      title: 'NAT gateway ports are exhausted',
      nameSuffix: zoneId,
      metric: {
        namespace: 'AWS/NATGateway',
        name: 'ErrorPortAllocation',
        statistic: 'Sum',
        dimensions: { NatGatewayId: gatewayId },
      },
      when: 'above',
      threshold: 0,
      periods: 3,
    });
  }
}

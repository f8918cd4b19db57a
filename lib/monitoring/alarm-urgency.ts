/** Lists the urgent alarms by the titles of their runbook entries. */

/** Users are affected, or data is at risk. Alarms on lost redundancy can wait, except for Cassandra's replicas. */
const URGENT_TITLES: ReadonlySet<string> = new Set([
  'Region health check is failing',
  'Probe is failing',
  'Webhead 5xx rate is high',
  'Webhead latency is high',
  'Keysigner 5xx rate is high',
  'Dbwriter 5xx rate is high',
  'Token server 5xx rate is high',
  'Sync storage server 5xx rate is high',
  'Sync node health check is failing',
  'Account event queue is backed up',
  'Account events are failing repeatedly',
  'Account event dead-letter queue is not empty',
  'Account events are not delivered',
  'Email cannot be sent',
  'Logs have stopped arriving',
  'Service processes are crash-looping',
  'Load balancer is rejecting connections',
  'Cassandra node is down',
  'Cassandra node is unhealthy',
  'Cassandra EBS volume is stalled',
  'MySQL writer is unreachable',
  'MySQL replica lag is high',
  'Backup job failed',
  'Daily backup is missing',
  'Box is unhealthy',
  'Box backup is missing',
  'NAT gateway ports are exhausted',
  'Keyring or signing key was read',
]);

/**
 * These count events, so they clear once the count has aged out: after a read, after a job, or between the ever rarer
 * retries of an email.
 */
const TITLES_THAT_CLEAR_WITHOUT_FIX: ReadonlySet<string> = new Set([
  'Keyring or signing key was read',
  'Backup job failed',
  'Email cannot be sent',
]);

/** Whether the alarm's recovery must not reach the pager, which would close the incident. */
export function clearsWithoutFix(title: string): boolean {
  return TITLES_THAT_CLEAR_WITHOUT_FIX.has(title);
}

/** @param title the title of the alarm's runbook entry. */
export function isUrgent(title: string): boolean {
  return URGENT_TITLES.has(title);
}

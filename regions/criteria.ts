/**
 * The criteria that the service must meet to be production ready. `npm run loadtest` evaluates them. The load is a
 * tenth of Mozilla's 2013 traffic model: 2 million accounts on 1.8 million devices.
 */

/** The kinds of traffic that have a required rate. */
export type Traffic = 'sign-up' | 'login' | 'certificate' | 'poll' | 'sync-token';

export interface LatencyLimits {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
}

export type Requirement =
  | { readonly kind: 'accounts'; readonly count: number }
  | {
      readonly kind: 'concurrency';
      /** Each active session has its own connection, and polls its account's status every `pollSeconds`. */
      readonly sessions: number;
      readonly pollSeconds: number;
      /** Each idle connection must still work after `idleSeconds`. Keep that below the load balancer's 60 s timeout. */
      readonly idle: number;
      readonly idleSeconds: number;
    }
  | {
      readonly kind: 'rate';
      readonly traffic: Traffic;
      readonly perSecond: number;
      readonly minutes: number;
      readonly burst?: { readonly perSecond: number; readonly minutes: number };
      readonly soak?: { readonly perSecond: number; readonly minutes: number };
    }
  /**
   * Latency limits in ms, measured at the client. Those of login and sign-up include 200 ms for one scrypt, and those
   * of a certificate 1 ms for one RSA signature. For a local target, the load test replaces these parts with the times
   * that it measures on the host.
   */
  | { readonly kind: 'latency'; readonly limits: Readonly<Partial<Record<Traffic, LatencyLimits>>> }
  | { readonly kind: 'errors'; readonly failedPercentMax: number }
  /** Limits on cross-region replication lag, in ms. */
  | { readonly kind: 'lag'; readonly p50: number; readonly p99: number; readonly p999: number }
  | { readonly kind: 'zone-loss'; readonly recoverySecondsMax: number; readonly failedPercentMax: number }
  | { readonly kind: 'region-loss'; readonly recoverySecondsMax: number }
  | { readonly kind: 'partition'; readonly minutes: number; readonly catchUpMinutesMax: number }
  | { readonly kind: 'deploy' }
  /** The monthly cost must be within the named environment's budget. */
  | { readonly kind: 'cost'; readonly environment: string; readonly averageRequestsPerSecond: number }
  /** A criterion that a load test cannot measure. `checkedBy` explains why, or how to check it instead. */
  | { readonly kind: 'other'; readonly target: string; readonly checkedBy: string };

export type Criterion = Requirement & { readonly id: number; readonly name: string; readonly reason: string };

export const CRITERIA: readonly Criterion[] = [
  {
    id: 1,
    name: 'stored accounts',
    kind: 'accounts',
    count: 2_000_000,
    reason: 'A tenth of the 20 million accounts that Mozilla expected.',
  },
  {
    id: 2,
    name: 'concurrent users',
    kind: 'concurrency',
    sessions: 1000,
    pollSeconds: 5,
    idle: 10_000,
    idleSeconds: 45,
    reason: "Ten times the users of Mozilla's largest load test.",
  },
  {
    id: 3,
    name: 'sign-ups',
    kind: 'rate',
    traffic: 'sign-up',
    perSecond: 17,
    minutes: 30,
    soak: { perSecond: 2, minutes: 24 * 60 },
    reason: "Mozilla's planned peak: 20 million users migrate in two weeks.",
  },
  {
    id: 4,
    name: 'logins',
    kind: 'rate',
    traffic: 'login',
    perSecond: 20,
    minutes: 30,
    burst: { perSecond: 60, minutes: 5 },
    reason: 'The average is under 1 a second, but many devices log in together after an outage.',
  },
  {
    id: 5,
    name: 'certificates',
    kind: 'rate',
    traffic: 'certificate',
    perSecond: 250,
    minutes: 30,
    burst: { perSecond: 500, minutes: 5 },
    reason:
      'Each device requests four per day. One region must serve the whole peak, which is three times the average.',
  },
  {
    id: 6,
    name: 'status polls',
    kind: 'rate',
    traffic: 'poll',
    perSecond: 2500,
    minutes: 30,
    reason: "Mozilla's production saw ten polls for each certificate.",
  },
  {
    id: 7,
    name: 'latency',
    kind: 'latency',
    limits: {
      poll: { p50: 8, p95: 30, p99: 80 },
      certificate: { p50: 10, p95: 40, p99: 100 },
      login: { p50: 300, p95: 600, p99: 1000 },
      'sign-up': { p50: 450, p95: 800, p99: 1200 },
    },
    reason: 'A login takes one scrypt of about 200 ms, and a sign-up adds round trips between the regions.',
  },
  {
    id: 8,
    name: 'errors',
    kind: 'errors',
    failedPercentMax: 0.1,
    reason: 'A client retries a failure, but it acts on a wrong response.',
  },
  {
    id: 9,
    name: 'replication lag',
    kind: 'lag',
    p50: 150,
    p99: 1000,
    p999: 5000,
    reason:
      'The lag determines how long a sign-out takes to reach the other region, and how many writes are lost with a region.',
  },
  {
    id: 10,
    name: 'loss of a zone',
    kind: 'zone-loss',
    recoverySecondsMax: 60,
    failedPercentMax: 1,
    reason: 'Two of three replicas remain, so only failure detection may cause errors.',
  },
  {
    id: 11,
    name: 'loss of a region',
    kind: 'region-loss',
    recoverySecondsMax: 120,
    reason: 'The plan of 2013 accepted 15 to 20 minutes for a manual failover.',
  },
  {
    id: 12,
    name: 'partition between regions',
    kind: 'partition',
    minutes: 10,
    catchUpMinutesMax: 15,
    reason: 'Cassandra keeps hints for three hours, so a short partition must need no repair.',
  },
  {
    id: 13,
    name: 'replacing a Cassandra node',
    kind: 'other',
    target: '10 minutes with its volume, 60 minutes for 50 GB without',
    checkedBy: 'an operator tests this manually: see the drills in docs/runbook.md',
    reason: 'Until the node is replaced, a second node failure in the region causes an outage.',
  },
  {
    id: 14,
    name: 'rolling deploy',
    kind: 'deploy',
    reason: 'Operators must be able to deploy at any time of day.',
  },
  {
    id: 15,
    name: 'restore',
    kind: 'other',
    target: 'from a backup into a new cluster in 60 minutes',
    checkedBy: 'an operator tests this manually: see the drills in docs/runbook.md',
    reason: 'Only a restore shows that a backup works.',
  },
  {
    id: 16,
    name: 'logs',
    kind: 'other',
    target: '99.9 % of lines searchable in 60 s, and none lost while the routers are down for an hour',
    checkedBy: 'the logs.lag benchmark of npm run bench measures it',
    reason: 'Operators read the logs during an incident, not after it.',
  },
  {
    id: 17,
    name: 'cost',
    kind: 'cost',
    environment: 'prod',
    averageRequestsPerSecond: 900,
    reason: 'The rates above are peaks of about three times the average, and the bill follows the average.',
  },
  {
    id: 18,
    name: 'time to deploy',
    kind: 'other',
    target: 'from an empty AWS account to both regions serving in 90 minutes',
    checkedBy: 'it needs a first deploy: see docs/aws.md',
    reason: 'An environment that is quick to create can be thrown away after each test.',
  },
  {
    id: 19,
    name: 'Sync tokens',
    kind: 'rate',
    traffic: 'sync-token',
    perSecond: 250,
    minutes: 30,
    reason: 'A device gets a Sync token with each certificate.',
  },
];

/** The criteria of one kind. */
export function criteriaOf<Kind extends Requirement['kind']>(kind: Kind): readonly (Criterion & { kind: Kind })[] {
  return CRITERIA.filter((criterion): criterion is Criterion & { kind: Kind } => criterion.kind === kind);
}

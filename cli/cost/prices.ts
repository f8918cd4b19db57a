/** AWS on-demand prices in US dollars, for Linux in us-east-1. */

// `recalled` marks a price that was not checked against AWS's price list, so verify it before you rely on it.
// Also not checked: us-west-2 and us-east-2 have the same prices, and other regions cost more.

import { INSTANCE_TYPES } from '../../regions/aws-facts.ts';

type PriceUnit = 'hour' | 'month' | 'GB-month' | 'GB' | 'million' | 'IOPS-month' | 'MBps-month';

export interface Price {
  readonly dollars: number;
  readonly per: PriceUnit;
  readonly recalled?: true;
}

export const PRICES_REGION = 'us-east-1';
export const HOURS_PER_MONTH = 730;
export const SECONDS_PER_MONTH = HOURS_PER_MONTH * 3600;

const hourly = (dollars: number): Price => ({ dollars, per: 'hour' });
const unverifiedHourly = (dollars: number): Price => ({ dollars, per: 'hour', recalled: true });

/**
 * Sentinel for a type that is missing from the tables below. Such types are listed separately and excluded from totals.
 */
export const UNKNOWN_PRICE = hourly(0);

/** EC2 instance prices by type. */
export const INSTANCE_PRICES: Readonly<Record<string, Price>> = {
  ...familyPrices('c7g', 0.03625),
  ...familyPrices('c8g', 0.03988),
  ...familyPrices('m7g', 0.0408),
  ...familyPrices('m8g', 0.04488),
  ...familyPrices('r7g', 0.05355),
  ...familyPrices('r8g', 0.05891),
  't4g.xlarge': unverifiedHourly(0.1344),
  't4g.2xlarge': unverifiedHourly(0.2688),
  't3.small': unverifiedHourly(0.0208),
  't4g.micro': unverifiedHourly(0.0084),
  't4g.small': hourly(0.0168),
  't4g.medium': hourly(0.0336),
  't4g.large': hourly(0.0672),
  'c7g.medium': hourly(0.0363),
  'c7g.large': hourly(0.0725),
  'c7g.xlarge': hourly(0.145),
  'c8g.large': hourly(0.0798),
  'm7i.large': unverifiedHourly(0.1008),
  'm7g.large': hourly(0.0816),
  'm7g.xlarge': hourly(0.1632),
  'm8g.xlarge': hourly(0.1795),
  'r7g.large': hourly(0.1071),
  'r7g.xlarge': hourly(0.2142),
};

/** OpenSearch Service instance prices by type. */
export const OPENSEARCH_INSTANCE_PRICES: Readonly<Record<string, Price>> = {
  't3.small.search': unverifiedHourly(0.036),
  't3.medium.search': unverifiedHourly(0.073),
  'm6g.large.search': unverifiedHourly(0.128),
  'r6g.large.search': unverifiedHourly(0.167),
};

/** Aurora MySQL instance prices per vCPU by family, with Aurora Standard storage. */
export const AURORA_VCPU_PRICES: Readonly<Record<string, number>> = { r6g: 0.13, r7g: 0.138, r8g: 0.138 };

/** Aurora I/O-Optimized multiplies the price of instances and capacity units by this. */
export const IO_OPTIMIZED_FACTOR = 1.3;

/** The CPU utilization that a burstable type sustains without surplus credits. */
export const BURSTABLE_BASELINES: Readonly<Record<string, number>> = {
  't4g.micro': 0.1,
  't4g.small': 0.2,
  't4g.medium': 0.2,
  't4g.large': 0.3,
  't4g.xlarge': 0.4,
  't4g.2xlarge': 0.4,
};

/** Data transfer to the internet. Each price applies from this many GB in a month, across the account. */
export const INTERNET_TIERS = [
  { fromGb: 100, dollars: 0.09 },
  { fromGb: 10_340, dollars: 0.085 },
  { fromGb: 51_300, dollars: 0.07 },
  { fromGb: 153_700, dollars: 0.05 },
] as const;

/**
 * Compute Savings Plans without upfront payment, not checked against AWS's price list. They apply to EC2, and not to
 * Aurora or OpenSearch.
 */
export const SAVINGS_PLAN_DISCOUNTS = { oneYear: 0.28, threeYears: 0.5 };

export const PRICES = {
  auroraStorage: { dollars: 0.1, per: 'GB-month' },
  auroraIoOptimizedStorage: { dollars: 0.225, per: 'GB-month' },
  auroraCapacityUnit: { dollars: 0.12, per: 'hour' },
  /** Also the price of write I/Os that are replicated to another region. */
  auroraIo: { dollars: 0.2, per: 'million' },
  auroraBackup: { dollars: 0.021, per: 'GB-month' },
  gp3: { dollars: 0.08, per: 'GB-month' },
  /** Charged for IOPS above the 3,000 that each volume includes. */
  gp3Iops: { dollars: 0.005, per: 'IOPS-month' },
  /** Charged for throughput above the 125 MB/s that each volume includes. */
  gp3Throughput: { dollars: 0.04, per: 'MBps-month' },
  /** Seven one-minute metrics per instance. */
  detailedMonitoring: { dollars: 2.1, per: 'month', recalled: true },
  snapshot: { dollars: 0.05, per: 'GB-month', recalled: true },
  backup: { dollars: 0.05, per: 'GB-month', recalled: true },
  publicAddress: { dollars: 0.005, per: 'hour' },
  natGateway: { dollars: 0.045, per: 'hour' },
  natTraffic: { dollars: 0.045, per: 'GB' },
  loadBalancer: { dollars: 0.0225, per: 'hour' },
  /** One ALB capacity unit (LCU) covers 25 new connections per second or 1 GB per hour. */
  applicationCapacityUnit: { dollars: 0.008, per: 'hour' },
  networkCapacityUnit: { dollars: 0.006, per: 'hour' },
  interfaceEndpoint: { dollars: 0.01, per: 'hour' },
  betweenZones: { dollars: 0.02, per: 'GB' },
  betweenRegions: { dollars: 0.02, per: 'GB' },
  /** Charged for data transfer above the free 100 GB per account per month. */
  toInternet: { dollars: 0.09, per: 'GB' },
  secret: { dollars: 0.4, per: 'month' },
  /** A KMS key. Each of its first two yearly rotations adds a dollar per month. */
  key: { dollars: 1, per: 'month' },
  /** KMS `Sign` requests with an RSA-2048 key. */
  signatures: { dollars: 3, per: 'million' },
  hostedZone: { dollars: 0.5, per: 'month' },
  healthCheck: { dollars: 0.5, per: 'month' },
  /** Per optional feature: HTTPS, 10-second interval, latency measurement or string matching. */
  healthCheckOption: { dollars: 1, per: 'month' },
  dnsQueries: { dollars: 0.4, per: 'million', recalled: true },
  // An AWS WAF web ACL.
  firewall: { dollars: 5, per: 'month' },
  firewallRule: { dollars: 1, per: 'month' },
  firewallRequests: { dollars: 0.6, per: 'million' },
  alarm: { dollars: 0.1, per: 'month' },
  /** A custom CloudWatch metric. */
  metric: { dollars: 0.3, per: 'month' },
  dashboard: { dollars: 3, per: 'month', recalled: true },
  // OpenSearch EBS storage.
  searchVolume: { dollars: 0.122, per: 'GB-month', recalled: true },
  // S3 storage.
  objectStore: { dollars: 0.023, per: 'GB-month', recalled: true },
  // S3 Standard-IA.
  infrequentAccess: { dollars: 0.0125, per: 'GB-month' },
  /** One vCPU of a t4g instance, above its baseline. */
  surplusCredits: { dollars: 0.04, per: 'hour', recalled: true },
  // CloudWatch Logs ingestion.
  logsIn: { dollars: 0.5, per: 'GB' },
  mails: { dollars: 100, per: 'million', recalled: true },
} as const satisfies Readonly<Record<string, Price>>;

/**
 * Computes the price of each size in an instance family from its vCPU count. Explicit entries in `INSTANCE_PRICES`
 * override these prices.
 */
function familyPrices(family: string, dollarsPerVcpuHour: number): Readonly<Record<string, Price>> {
  return Object.fromEntries(
    Object.entries(INSTANCE_TYPES).flatMap(([type, spec]) =>
      spec !== undefined && type.startsWith(`${family}.`)
        ? [[type, unverifiedHourly(Number((spec.vcpus * dollarsPerVcpuHour).toFixed(4)))]]
        : [],
    ),
  );
}

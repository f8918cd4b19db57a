/** Prices Aurora clusters, and finds the cheapest Sync database that carries a load. */

import type { SyncDatabase } from '../../regions/shape.ts';
import {
  ACUS_PER_VCPU,
  AURORA_GB,
  AURORA_IDLE_MILLION_IOS,
  AURORA_IOS_PER_REQUEST,
  REDO_BYTES_PER_UPLOAD,
  SYNC_UPLOADS_PER_SECOND_MAX,
  TARGET_UTILIZATION,
} from './assumptions.ts';
import { busySyncVcpus } from './capacity.ts';
import { type CostLine, totalMonthlyCost } from './lines.ts';
import {
  AURORA_VCPU_PRICES,
  IO_OPTIMIZED_FACTOR,
  PRICES,
  type Price,
  SECONDS_PER_MONTH,
  UNKNOWN_PRICE,
} from './prices.ts';
import { DAYS_PER_MONTH, estimateTraffic, type Load, storedGb, type Traffic } from './traffic.ts';

const SERVERLESS = 'db.serverless';
const ACUS = { min: 0.5, smallestMax: 8, max: 256 };
const SIZES = ['large', 'xlarge', '2xlarge', '4xlarge', '8xlarge', '12xlarge', '16xlarge'];
/** A writer and a standby. A serverless standby scales with its writer, so that it can take over. */
const INSTANCES = 2;
const group = 'Aurora MySQL';
const usage = { group, assumed: true } as const;

export function auroraInstanceLine(dbClass: string, factor = 1): CostLine {
  const perVcpu = AURORA_VCPU_PRICES[dbClass.split('.')[1] ?? ''];
  const price = perVcpu === undefined ? UNKNOWN_PRICE : hourly(perVcpu * auroraVcpus(dbClass) * factor);
  return { group, what: dbClass, quantity: 1, price };
}

/** The usage of one region's cluster for accounts. */
export function accountsDatabaseLines({ requests }: Traffic, backupDays: number): readonly CostLine[] {
  const millionIos = AURORA_IDLE_MILLION_IOS + (requests * AURORA_IOS_PER_REQUEST) / 1e6;
  return [
    { ...usage, what: 'storage', quantity: AURORA_GB, price: PRICES.auroraStorage },
    { ...usage, what: 'I/O', quantity: millionIos, price: PRICES.auroraIo },
    { ...usage, what: 'backups', quantity: backupDays > 1 ? AURORA_GB : 0, price: PRICES.auroraBackup },
  ];
}

/** The instances and the usage of the Sync database. */
export function syncDatabaseLines(database: SyncDatabase, load: Load, backupDays: number): readonly CostLine[] {
  const { instanceType, capacity } = database;
  const isIoOptimized = database.storage === 'io-optimized';
  const factor = isIoOptimized ? IO_OPTIMIZED_FACTOR : 1;
  const { requests, writes } = estimateTraffic(load, 'storage');
  const gb = storedGb(load);
  // AWS bills the changes of all days but one, and for no day more than the volume's size.
  const backupGb = Math.min(gb, (writes * REDO_BYTES_PER_UPLOAD) / 1e9 / DAYS_PER_MONTH) * (backupDays - 1);
  const millionIos = isIoOptimized ? 0 : (requests * AURORA_IOS_PER_REQUEST) / 1e6;
  const acus = Math.max(capacity?.minAcus ?? 0, averageVcpus(load) * ACUS_PER_VCPU);
  const acuPrice = hourly(PRICES.auroraCapacityUnit.dollars * factor);
  return [
    instanceType === SERVERLESS
      ? { ...usage, what: 'Serverless v2 capacity unit', quantity: INSTANCES * acus, price: acuPrice }
      : { ...auroraInstanceLine(instanceType, factor), quantity: INSTANCES },
    {
      ...usage,
      what: 'storage',
      quantity: gb,
      price: isIoOptimized ? PRICES.auroraIoOptimizedStorage : PRICES.auroraStorage,
    },
    { ...usage, what: 'I/O', quantity: millionIos, price: PRICES.auroraIo },
    { ...usage, what: 'backups', quantity: backupGb, price: PRICES.auroraBackup },
  ];
}

export function syncDatabaseBottlenecks({ instanceType, capacity }: SyncDatabase, load: Load): readonly string[] {
  const uploads = (estimateTraffic(load, 'storage').writes * load.mix.peakToAverage) / SECONDS_PER_MONTH;
  if (uploads > SYNC_UPLOADS_PER_SECOND_MAX) {
    const usersMax = Math.floor((load.users * SYNC_UPLOADS_PER_SECOND_MAX) / uploads).toLocaleString('en-US');
    return [
      `Sync database: one of any size takes the uploads of ${usersMax} such users; more need further storage nodes`,
    ];
  }
  const vcpus = averageVcpus(load) * load.mix.peakToAverage;
  const [needed, available, unit] = capacity
    ? [vcpus * ACUS_PER_VCPU, capacity.maxAcus, 'ACUs']
    : [vcpus, auroraVcpus(instanceType), 'vCPUs'];
  return needed > available
    ? [`Sync database: the peak needs ${Math.ceil(needed)} ${unit}, ${instanceType} has ${available}`]
    : [];
}

/** @returns undefined if no single database carries the load */
export function cheapestSyncDatabase(load: Load): SyncDatabase | undefined {
  // Unused capacity is free, so the maximum leaves room for twice the peak.
  const peakAcus = Math.ceil(averageVcpus(load) * load.mix.peakToAverage * ACUS_PER_VCPU);
  const capacity = { minAcus: ACUS.min, maxAcus: Math.min(ACUS.max, Math.max(ACUS.smallestMax, 2 * peakAcus)) };
  const classes = [
    { instanceType: SERVERLESS, capacity },
    ...SIZES.map((size) => ({ instanceType: `db.r7g.${size}` })),
  ];
  const dollarsOf = (database: SyncDatabase) => totalMonthlyCost(syncDatabaseLines(database, load, 1));
  return classes
    .flatMap((dbClass) => (['standard', 'io-optimized'] as const).map((storage) => ({ ...dbClass, storage })))
    .filter((database) => syncDatabaseBottlenecks(database, load).length === 0)
    .toSorted((left, right) => dollarsOf(left) - dollarsOf(right))[0];
}

/** Includes the same headroom as for instances. */
function averageVcpus(load: Load): number {
  return busySyncVcpus(load, 'database') / TARGET_UTILIZATION;
}

/** For example 2 for `db.r7g.large`, 4 for `xlarge` and 8 for `2xlarge`. */
function auroraVcpus(dbClass: string): number {
  const multiple = /\.(\d*)xlarge$/.exec(dbClass)?.[1];
  return multiple === undefined ? 2 : 4 * Number(multiple || 1);
}

function hourly(dollars: number): Price {
  return { dollars: Number(dollars.toFixed(3)), per: 'hour' };
}

/** Prices EC2 instances, including their root volumes, metrics and public IP addresses. */

import { type MachineGroup, machinesRunning } from '../machines.ts';
import type { CostLine } from './lines.ts';
import { MACHINES, PRICES, UNKNOWN_PRICE } from './prices.ts';

/**
 * Custom metrics that log routers publish continuously, per instance. Cassandra node: volume usage, certificate expiry
 * and health. Log router: rejected lines, OpenSearch lag and archive lag. Other metrics exist only during failures.
 */
const METRICS_OF_ROLE: Readonly<Record<string, number>> = { 'ring-node': 3, 'log-router': 3 };

const GROUP_OF_ROLE: Readonly<Record<string, string>> = {
  webhead: 'webheads',
  keysigner: 'keysigners',
  dbwriter: 'dbwriters',
  tokenserver: 'token servers',
  'ring-node': 'ring nodes',
  'log-router': 'log routers',
  generator: 'generators',
  'mail-sink': 'mail sink',
  box: 'the machine',
};

/** Returns the cost category for a role's instances and volumes. */
export function groupOfRole(role: string): string {
  return GROUP_OF_ROLE[role] ?? role;
}

export function machineLines(group: MachineGroup): readonly CostLine[] {
  const { role, instanceType, diskGiB, monitored, publicAddress } = group;
  const price = MACHINES[instanceType] ?? UNKNOWN_PRICE;
  const quantity = machinesRunning(group);
  const head = groupOfRole(role);
  const disks = diskGiB.reduce((sum, gib) => sum + gib, 0);
  return [
    { group: head, what: instanceType, quantity, price },
    { group: head, what: 'root volumes', quantity: quantity * disks, price: PRICES.gp3 },
    ...(monitored ? [{ group: head, what: 'detailed monitoring', quantity, price: PRICES.detailedMonitoring }] : []),
    ...(publicAddress ? [{ group: head, what: 'public IP address', quantity, price: PRICES.publicAddress }] : []),
    {
      group: 'monitoring',
      what: 'custom metric',
      quantity: quantity * (METRICS_OF_ROLE[role] ?? 0),
      price: PRICES.metric,
    },
  ].filter((line) => line.quantity > 0);
}

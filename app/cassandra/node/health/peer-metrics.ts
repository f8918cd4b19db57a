/** Reads Cassandra's per-peer and per-data-center metrics. Cassandra registers these MBeans on first use. */

import * as z from 'zod';
import { type JmxRequest, type ManagementClient, ManagementError } from '../management/client.ts';

const METRICS = 'org.apache.cassandra.metrics';
const MICROS_PER_MS = 1000;

const microseconds = z.number().nonnegative();

const hintsRequest = jmxReadMatching(`${METRICS}:type=HintsService,name=Hints_*`, {
  Count: z.number().int().nonnegative(),
});
const latencyRequest = jmxReadMatching(`${METRICS}:type=Messaging,name=*-Latency`, {
  '50thPercentile': microseconds,
  '99thPercentile': microseconds,
});

/** Counts by node address. */
export type CountsByNode = Readonly<Record<string, number>>;

/** Latency in milliseconds, by data center. */
export type DelaysByDataCentre = Readonly<Record<string, { readonly p50: number; readonly p99: number }>>;

/**
 * Returns the hints dropped since startup because a peer was down for longer than the hint window.
 * @throws ManagementError
 */
export async function readDroppedHints(management: ManagementClient): Promise<CountsByNode> {
  const countsByBean = await queryMatching(management, hintsRequest);
  return Object.fromEntries(
    Object.entries(countsByBean).flatMap(([bean, { Count: dropped }]) => {
      // The address has the form `/10.20.40.20.7000`, optionally preceded by a host name.
      const address = /\bname=Hints_not_stored-[^/,]*\/([\d.]+)\.\d+(?:,|$)/.exec(bean)?.[1];
      return address === undefined ? [] : [[address, dropped]];
    }),
  );
}

/**
 * Returns the recent one-way message latency from each data center. This approximates replication lag, because a write
 * is readable as soon as it arrives. Clock skew adds directly to the result.
 * @throws ManagementError
 */
export async function readMessageDelays(management: ManagementClient): Promise<DelaysByDataCentre> {
  const latenciesByBean = await queryMatching(management, latencyRequest);
  return Object.fromEntries(
    Object.entries(latenciesByBean).flatMap(([bean, { '50thPercentile': p50, '99thPercentile': p99 }]) => {
      const dataCentre = /\bname=([^,]+)-Latency(?:,|$)/.exec(bean)?.[1];
      return dataCentre === undefined ? [] : [[dataCentre, { p50: p50 / MICROS_PER_MS, p99: p99 / MICROS_PER_MS }]];
    }),
  );
}

/**
 * Returns a function that converts cumulative counters to increases since its previous call. The first call only sets
 * the baseline, so that restarting this service does not report old counts again. A decrease means that Cassandra
 * restarted and reset the counter.
 */
export function createDeltaTracker(): (counts: CountsByNode) => CountsByNode {
  let previousCounts: CountsByNode | undefined;
  return (counts) => {
    const baseline = previousCounts ?? counts;
    previousCounts = counts;
    return Object.fromEntries(
      Object.entries(counts).flatMap(([name, count]) => {
        const previous = baseline[name] ?? 0;
        const increase = count < previous ? count : count - previous;
        return increase === 0 ? [] : [[name, increase]];
      }),
    );
  };
}

async function queryMatching<Values>(
  management: ManagementClient,
  request: JmxRequest<Record<string, Values>>,
): Promise<Readonly<Record<string, Values>>> {
  try {
    const [values] = await management.request(request);
    return values;
  } catch (error) {
    // No MBean matches the pattern yet.
    if (error instanceof ManagementError && error.code === 'REFUSED') return {};
    throw error;
  }
}

/** Builds a request for attributes of all MBeans that match a pattern. The result is keyed by MBean name. */
function jmxReadMatching<Shape extends z.ZodRawShape>(
  mbean: string,
  attributes: Shape,
): JmxRequest<Record<string, z.infer<z.ZodObject<Shape>>>> {
  const attribute = Object.keys(attributes);
  return {
    description: `reading ${attribute.join(', ')} of each ${mbean}`,
    request: { type: 'read', mbean, attribute },
    resultSchema: z.record(z.string(), z.object(attributes)),
  };
}

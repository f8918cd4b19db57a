/** Sends commands to the dbwriters of the region that has the MySQL writer, and waits until the replica has them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import { metricsOf } from '../../../platform/metrics/metrics.ts';
import type { ServiceCaller } from '../../../platform/service-call/caller.ts';
import { StoreUnavailable } from '../../errors.ts';
import {
  NOT_WRITER,
  positionedOutcomeSchema,
  UNTRACKED_COMMANDS,
  WRITER_STATUS_PATH,
  writerStatusSchema,
} from './protocol.ts';
import type { Replica } from './replica.ts';

const PROBE_INTERVAL_MS = 2000;
/** Replaces the interval while there is no writer, or the replica is behind. */
const FAST_PROBE_INTERVAL_MS = 250;
/** One failed probe may mean only that one dbwriter behind the load balancer is down. */
const PROBE_FAILURES_MAX = 2;
const LOG_INTERVAL_MS = 60_000;
const READING_COMMANDS = ['confirmRead', 'measureSyncData'];

export type CommandCaller = Pick<ServiceCaller, 'call' | 'close'>;

interface Region {
  readonly caller: ServiceCaller;
  /** The epoch in which the region's dbwriters are active. */
  epoch?: number | undefined;
  failures: number;
}

/**
 * Resolves once the replica's state is known, so that a new process does not serve stale reads.
 * @param callers one for each region's dbwriters.
 */
export async function startRoutingCaller(
  callers: readonly ServiceCaller[],
  { replica, replicaName, log }: { replica: Replica; replicaName: string; log: Log },
): Promise<CommandCaller> {
  const regions = callers.map((caller): Region => ({ caller, failures: 0 }));
  const mayLog = createLogThrottle({ intervalMs: LOG_INTERVAL_MS, now: Date.now });
  const findWriter = () => regions.find(({ epoch }) => epoch === replica.epoch());
  let isClosed = false;

  const probe = async (region: Region) => {
    try {
      const applied = replica.applied();
      const report = `replica=${encodeURIComponent(replicaName)}&epoch=${applied.epoch}&micros=${applied.micros}`;
      const { statusCode, body } = await region.caller.get(`${WRITER_STATUS_PATH}?${report}`);
      if (statusCode !== 200)
        throw new Error(`got status ${statusCode}: check the URL, the secret and DBWRITER_MYSQL_REPLICATED`);
      const { epoch, position } = writerStatusSchema.parse(body);
      replica.noteEpoch(epoch);
      region.epoch = position?.epoch;
      region.failures = 0;
      await (position === undefined ? replica.refresh() : replica.waitFor(position));
    } catch (err) {
      region.failures += 1;
      if (region.failures < PROBE_FAILURES_MAX || isClosed) return;
      region.epoch = undefined;
      if (mayLog()) log.warn({ err }, "a region's dbwriters cannot be probed");
      await replica.refresh();
    }
  };
  const keepProbing = async (region: Region) => {
    for (let idleMs = 0; !isClosed; idleMs += FAST_PROBE_INTERVAL_MS) {
      if (idleMs >= PROBE_INTERVAL_MS || findWriter()?.failures !== 0 || replica.isBehind()) {
        await probe(region);
        idleMs = 0;
      }
      await sleep(FAST_PROBE_INTERVAL_MS, undefined, { ref: false });
    }
  };

  /** @returns undefined if no dbwriter ran the command. */
  const send = async (...[path, input, options]: Parameters<ServiceCaller['call']>) => {
    const name = path.slice(path.lastIndexOf('/') + 1);
    const mustWait = !UNTRACKED_COMMANDS.includes(name) && !READING_COMMANDS.includes(name);
    const region = findWriter();
    if (region === undefined) throw new StoreUnavailable(`${name} was not sent: no region has an active dbwriter`);
    if (mustWait && replica.isBehind()) throw new StoreUnavailable(`${name} was not sent: the MySQL replica is behind`);
    const response = await region.caller.call(`${path}?epoch=${replica.epoch()}`, input, options);
    if (response.statusCode === NOT_WRITER) {
      region.epoch = undefined;
      return undefined;
    }
    if (response.statusCode !== 200) return response;
    const { outcome, position } = positionedOutcomeSchema.parse(response.body);
    if (mustWait && (position === undefined || !(await replica.waitFor(position))))
      throw new StoreUnavailable(`${name} did not reach the MySQL replica`, { outcomeUnknown: true });
    return { statusCode: 200, body: outcome };
  };

  await replica.refresh();
  await Promise.all(regions.map(probe));
  // A second probe confirms that the writer is up, which marks the replica as stale.
  if (replica.isBehind()) await Promise.all(regions.map(probe));
  for (const region of regions) void keepProbing(region);
  const removeGauge = metricsOf(log).gauge('mysql.withoutWriter', () => Number(findWriter() === undefined));
  return {
    call: async (...request) => {
      // The pause lets the probes find the new writer.
      const response =
        (await send(...request)) ?? (await sleep(2 * FAST_PROBE_INTERVAL_MS).then(() => send(...request)));
      if (response === undefined) throw new StoreUnavailable('the dbwriters are on standby');
      return response;
    },
    close: async () => {
      isClosed = true;
      removeGauge();
      await Promise.all(callers.map((caller) => caller.close()));
    },
  };
}

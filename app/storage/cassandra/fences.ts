/** Polls `picl.fences` for the region that an operator has fenced (declared lost). */

import type { Log } from '../../platform/log/log.ts';
import type { CassandraClient } from './client.ts';

/** The fence state from the last successful read, however old. */
export interface Fences {
  isFenced(region: string): boolean;
  close(): void;
}

export interface Fence {
  readonly region: string;
  /** When the fence was declared, in ms since 1970. */
  readonly at: number;
  readonly reason: string;
}

/**
 * Precedes a fence's reason while `region unfence` copies accounts to the region. The region does not serve yet, but
 * security changes already wait for it. Older releases see an ordinary fence.
 */
export const RETURNING_PREFIX = '[returning] ';

type FenceRow = Readonly<Partial<Record<'region' | 'fenced' | 'at' | 'reason', unknown>>>;

/**
 * Returns the one fence in effect. During a network partition, operators on each side may fence the other side. If both
 * fences applied, neither region would serve after reconnecting, so the oldest wins. The result is deterministic for
 * the same rows.
 * @param rows all rows of `picl.fences`.
 * @param serving the serving regions, or empty if unknown. Other regions are ignored, because the fence of a removed
 * region would override all later fences.
 */
export function activeFence(rows: readonly FenceRow[], serving: readonly string[]): Fence | undefined {
  const [oldest] = rows
    .filter(({ region, fenced }) => fenced === true && (serving.length === 0 || serving.includes(String(region))))
    .map(({ region, at, reason }) => ({ region: String(region), at: Number(at), reason: String(reason ?? '') }))
    .sort((left, right) => left.at - right.at || (left.region < right.region ? -1 : 1));
  return oldest;
}

interface FencesOptions {
  readonly client: Pick<CassandraClient, 'read' | 'dataCentres'>;
  readonly log: Log;
  /** Poll interval. Jitter shortens it by up to 25%, so that services do not poll simultaneously. @default 2000 */
  readonly intervalMs?: number;
}

const POLL_INTERVAL_MS = 2000;
const MAX_JITTER = 0.25;
/**
 * The first poll and every 15th after it read all regions. If this region was fenced during a network partition, its
 * local replicas may not have the fence.
 */
const POLLS_PER_GLOBAL_READ = 15;
export const SELECT_FENCES = "SELECT region, fenced, at, reason FROM picl.fences WHERE scope = 'all' LIMIT 100";

/**
 * Polls the fences until closed. Reads all regions periodically, and on every poll while a fence is active. So if this
 * region was fenced too, it finds out one poll after the partition heals.
 * @throws StoreUnavailable if the first read fails.
 */
export async function openFences({ client, log, intervalMs = POLL_INTERVAL_MS }: FencesOptions): Promise<Fences> {
  let active: Fence | undefined;
  let timer: NodeJS.Timeout | undefined;
  let isClosed = false;
  let polls = 0;

  const readRows = () => {
    const readLocal = () => client.read(SELECT_FENCES, []);
    polls += 1;
    const readsAllRegions = active !== undefined || polls % POLLS_PER_GLOBAL_READ === 1;
    return readsAllRegions
      ? client.read(SELECT_FENCES, [], { confirmed: 'each-quorum' }).catch(readLocal)
      : readLocal();
  };
  const refresh = async () => {
    const previouslyFenced = active?.region;
    active = activeFence(await readRows(), client.dataCentres('picl'));
    if (active?.region === previouslyFenced) return;
    if (previouslyFenced !== undefined) log.warn({ fencedRegion: previouslyFenced }, 'a region is no longer fenced');
    if (active !== undefined) log.warn({ fencedRegion: active.region, reason: active.reason }, 'a region is fenced');
  };
  const schedulePoll = () => {
    if (isClosed) return;
    timer = setTimeout(
      // If a poll fails, keep the last known state. The client logs the failure.
      () =>
        refresh()
          .catch(() => undefined)
          .finally(schedulePoll),
      intervalMs * (1 - Math.random() * MAX_JITTER),
    );
    timer.unref();
  };

  await refresh();
  schedulePoll();
  return {
    isFenced: (region) => active?.region === region,
    close: () => {
      isClosed = true;
      clearTimeout(timer);
    },
  };
}

/** The region that operators have fenced, known within seconds. */

import type { Log } from '../../platform/log.ts';
import type { RingClient } from './ring-client.ts';

/** The fences as they were last read, however long ago. */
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

type FenceRow = Readonly<Partial<Record<'region' | 'fenced' | 'at' | 'reason', unknown>>>;

/**
 * The one fence that is valid. When two regions are cut off from each other, each may be fenced in the other; if both fences were valid, neither
 * region would serve once they are connected again. So the older one is valid, and the younger void: the same rows give the same result everywhere.
 * @param rows all of `picl.fences`.
 * @param serving regions that serve, whose fences count: the fence of a region that was lost for good would void all later ones. Empty: unknown.
 */
export function activeFence(rows: readonly FenceRow[], serving: readonly string[]): Fence | undefined {
  const [oldest] = rows
    .filter(({ region, fenced }) => fenced === true && (serving.length === 0 || serving.includes(String(region))))
    .map(({ region, at, reason }) => ({ region: String(region), at: Number(at), reason: String(reason ?? '') }))
    .sort((left, right) => left.at - right.at || (left.region < right.region ? -1 : 1));
  return oldest;
}

interface FencesOptions {
  readonly client: Pick<RingClient, 'read' | 'dataCentres'>;
  readonly log: Log;
  /** The longest pause; each is up to a quarter shorter, so that services do not read all at once. @default 2000 */
  readonly everyMs?: number;
}

const EVERY_MS = 2000;
const SHORTER_MAX = 0.25;
/** The first read and every fifteenth after it ask all regions: a region that was cut off has not received the fence against it. */
const ALL_REGIONS_EVERY = 15;
export const FENCES = "SELECT region, fenced, at, reason FROM picl.fences WHERE scope = 'all' LIMIT 100";

/**
 * Reads the fences, and repeats that until closed. All regions are asked now and then, and always while there is a fence: if
 * this region was fenced as well, it knows that one read after the regions are connected again.
 * @throws StoreUnavailable when the first read fails.
 */
export async function openFences({ client, log, everyMs = EVERY_MS }: FencesOptions): Promise<Fences> {
  let active: Fence | undefined;
  let timer: NodeJS.Timeout | undefined;
  let isClosed = false;
  let looks = 0;

  const readRows = () => {
    const here = () => client.read(FENCES, []);
    looks += 1;
    const asksAll = active !== undefined || looks % ALL_REGIONS_EVERY === 1;
    return asksAll ? client.read(FENCES, [], { confirmed: 'each-quorum' }).catch(here) : here();
  };
  const refresh = async () => {
    const before = active?.region;
    active = activeFence(await readRows(), client.dataCentres('picl'));
    if (active?.region === before) return;
    if (before !== undefined) log.warn({ fencedRegion: before }, 'a region is no longer fenced');
    if (active !== undefined) log.warn({ fencedRegion: active.region, reason: active.reason }, 'a region is fenced');
  };
  const lookLater = () => {
    if (isClosed) return;
    timer = setTimeout(
      // After a failed read the known fences stay; the client logs the failure.
      () =>
        refresh()
          .catch(() => undefined)
          .finally(lookLater),
      everyMs * (1 - Math.random() * SHORTER_MAX),
    );
    timer.unref();
  };

  await refresh();
  lookLater();
  return {
    isFenced: (region) => active?.region === region,
    close: () => {
      isClosed = true;
      clearTimeout(timer);
    },
  };
}

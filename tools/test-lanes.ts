/**
 * Groups test files into lanes by their host requirements. The file suffix selects the lane, as in
 * `box.system.test.ts`.
 */

import { availableParallelism, totalmem } from 'node:os';
import { type Lane, NOT_QUICK, SUFFIXED_LANES } from './ci/test-files.cjs';

interface LaneDescription {
  readonly command: string;
  /** Globs for Jest's `testMatch`. */
  readonly files: readonly string[];
  /** The value for Jest's `maxWorkers`. */
  readonly workers: string;
}

/** A 12 GiB host reports at least this much memory. */
const TWO_CLUSTERS_MEMORY_BYTES = 11 * 2 ** 30;

export const LANES: Readonly<Record<Lane, LaneDescription>> = {
  /** Needs only `npm ci`. */
  plain: {
    command: 'npm test',
    files: ['**/*.test.ts', ...SUFFIXED_LANES.map((lane) => `!**/*.${lane}.test.ts`)],
    // A third of these tests' time is spent waiting for disks, timers and child processes.
    workers: String(availableParallelism() + 1),
  },
  /** Needs root, browsers, Python, Java, Maven and the other packages from `tools/install-test-packages.sh`. */
  system: { command: 'npm run test:system', files: ['**/*.system.test.ts'], workers: '100%' },
  /**
   * Needs Java, Maven, root and 8 GiB of memory for a six-node Cassandra cluster, which files use one at a time. With
   * more memory, files that start their own small cluster run in parallel.
   */
  ring: {
    command: 'npm run test:ring',
    files: ['**/*.ring.test.ts'],
    workers: totalmem() < TWO_CLUSTERS_MEMORY_BYTES ? '1' : '2',
  },
  /** Needs root, 12 GiB of memory and the prerequisites of `npm run rehearse`. A rehearsal uses the entire host. */
  rehearsal: { command: 'npm run test:rehearsal', files: ['**/*.rehearsal.test.ts'], workers: '1' },
  /** Same requirements as `rehearsal`. Covers long-running Cassandra operations and starting a rehearsal twice. */
  drill: { command: 'npm run test:drill', files: ['**/*.drill.test.ts'], workers: '1' },
};

/** Whether a path pattern has the suffix of a lane other than `plain`. */
export function namesOtherLane(patterns: readonly string[]): boolean {
  return patterns.some((pattern) => /\.(system|ring|rehearsal|drill)\b/.test(pattern));
}

/** Returns Jest's `testMatch` for a lane's command. @param patterns the path patterns on the command line */
export function testMatchOf(lane: Lane, patterns: readonly string[]): readonly string[] {
  // A directory pattern must not pull in other lanes, which may need a six-node Cassandra cluster.
  if (namesOtherLane(patterns)) return ['**/*.test.ts'];
  const omitted = lane === 'plain' && patterns.length === 0 ? Object.values(NOT_QUICK).flat() : [];
  return [...LANES[lane].files, ...omitted.map((glob) => `!**/${glob}`)];
}

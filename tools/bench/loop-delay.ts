/**
 * Benchmarks preload this module into a service. On each IPC request, it reports the event loop delay since the
 * previous request.
 */

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import type { LoopDelay } from './read-loop-delay.ts';

const RESOLUTION_MS = 1;

if (isMainThread) {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
  // The histogram records whole sampling intervals, so subtract the resolution.
  const ms = (nanoseconds: number) => Math.max(0, nanoseconds / 1e6 - RESOLUTION_MS);
  let cpuTimer: NodeJS.Timeout | undefined;
  let longestCpu = 0;
  // Tracks the most CPU time that the main thread uses between two timer ticks.
  const watchCpu = () => {
    let before = process.threadCpuUsage();
    return setInterval(() => {
      const { user, system } = process.threadCpuUsage(before);
      longestCpu = Math.max(longestCpu, (user + system) / 1000);
      before = process.threadCpuUsage();
    }, RESOLUTION_MS).unref();
  };
  process.on('message', (message) => {
    if (message !== 'loop-delay' && message !== 'loop-delay-with-cpu') return;
    const report: LoopDelay = { p99: ms(delay.percentile(99)), longest: ms(delay.max), longestCpu };
    process.send?.(report);
    delay.reset();
    longestCpu = 0;
    clearInterval(cpuTimer);
    if (message === 'loop-delay-with-cpu') cpuTimer = watchCpu();
  });
}

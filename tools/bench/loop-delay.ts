/**
 * Benchmarks preload this module into a service. On each IPC request, it reports the event loop delay since the
 * previous request.
 */

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import type { LoopDelay } from './read-loop-delay.ts';

const RESOLUTION_MS = 1;

if (isMainThread) {
  const histogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  histogram.enable();
  // The histogram records the time between timer ticks. Only the part above the timer's interval is delay.
  const toDelayMs = (nanoseconds: number) => Math.max(0, nanoseconds / 1e6 - RESOLUTION_MS);
  let cpuTimer: NodeJS.Timeout | undefined;
  let longestCpu = 0;
  // Tracks the most CPU time that the main thread uses between two timer ticks.
  const watchCpu = () => {
    let previousUsage = process.threadCpuUsage();
    return setInterval(() => {
      const { user, system } = process.threadCpuUsage(previousUsage);
      longestCpu = Math.max(longestCpu, (user + system) / 1000);
      previousUsage = process.threadCpuUsage();
    }, RESOLUTION_MS).unref();
  };
  process.on('message', (message) => {
    if (message !== 'loop-delay' && message !== 'loop-delay-with-cpu') return;
    const report: LoopDelay = {
      p99: toDelayMs(histogram.percentile(99)),
      longest: toDelayMs(histogram.max),
      longestCpu,
    };
    process.send?.(report);
    histogram.reset();
    longestCpu = 0;
    clearInterval(cpuTimer);
    if (message === 'loop-delay-with-cpu') cpuTimer = watchCpu();
  });
}

/**
 * Emulates one load balancer with HAProxy for `npm run rehearse`. The process runs in the network namespace that is
 * named after the load balancer.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RehearsalCa, TargetHealth } from '../world.ts';
import type { LoadBalancer } from './declared.ts';
import { startHaproxy } from './haproxy.ts';
import { type Files, renderHaproxyConfig, type Timing, UNREACHABLE_RESPONSE } from './haproxy-config.ts';
import { command } from './runtime-api.ts';
import { createTargetTracker, type TargetsByGroup } from './target-tracker.ts';

export interface RunningBalancer {
  /** Applies the current listeners, rules and targets without interrupting in-flight requests. */
  follow(balancer: LoadBalancer, targets: TargetsByGroup): Promise<void>;
  /** Returns target health, and removes targets that have finished draining. */
  pollHealth(): Promise<readonly TargetHealth[]>;
  close(): Promise<void>;
}

interface Options {
  readonly folder: string;
  readonly authority: RehearsalCa;
  readonly timing: Timing;
}

/**
 * Starts a proxy without targets. A target receives requests once it passes its health checks, or while no target is
 * healthy.
 */
export async function startBalancer(
  first: LoadBalancer,
  { folder, authority, timing }: Options,
): Promise<RunningBalancer> {
  const files: Files = {
    control: join(folder, 'control.sock'),
    state: join(folder, 'state'),
    unreached: join(folder, 'unreached.http'),
    certificate: (port) => join(folder, `${port}.pem`),
  };
  const tracker = createTargetTracker(files.control, timing);
  await mkdir(folder, { recursive: true });
  await writeFile(files.unreached, UNREACHABLE_RESPONSE);
  // An empty server state file contains only its format version.
  await writeFile(files.state, '1\n');
  await writeCertificates(first, files, authority);
  let text = renderHaproxyConfig(first, files, timing);
  const haproxyOptions = { folder, control: files.control, namespace: first.name };
  let server = await startHaproxy(text, haproxyOptions);

  /** Replaces the process with one that has the new configuration and the previous target states. */
  const reload = async (balancer: LoadBalancer) => {
    await writeCertificates(balancer, files, authority);
    await writeFile(files.state, `${await command(files.control, 'show servers state')}\n`);
    const fullConfig = renderHaproxyConfig(balancer, files, timing, tracker.activeTargets());
    server = await startHaproxy(fullConfig, { ...haproxyOptions, earlier: server });
    tracker.prune(balancer.groups);
  };
  return {
    follow: async (balancer, targets) => {
      const wanted = renderHaproxyConfig(balancer, files, timing);
      if (wanted !== text) await reload(balancer);
      text = wanted;
      for (const group of balancer.groups) await tracker.reconcile(group, targets.get(group.name) ?? []);
    },
    pollHealth: () => tracker.pollHealth(),
    close: () => server.stop(),
  };
}

async function writeCertificates({ listeners }: LoadBalancer, files: Files, authority: RehearsalCa): Promise<void> {
  for (const { port, certificateNames } of listeners) {
    if (certificateNames.length === 0) continue;
    const { certificate, privateKey } = await authority.issue(certificateNames);
    await writeFile(files.certificate(port), `${certificate.trim()}\n${privateKey.trim()}\n`, { mode: 0o600 });
  }
}

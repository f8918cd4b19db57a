/**
 * Emulates one load balancer with HAProxy for `npm run rehearse`. The process runs in the network namespace that is
 * named after the load balancer.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RehearsalCa, TargetHealth } from '../types.ts';
import type { LoadBalancer } from './declared.ts';
import { startHaproxy } from './haproxy.ts';
import {
  type HaproxyFiles,
  type HealthCheckTiming,
  renderHaproxyConfig,
  UNREACHABLE_RESPONSE,
} from './haproxy-config.ts';
import { sendRuntimeCommands } from './runtime-api.ts';
import { createTargetTracker, type TargetsByGroup } from './target-tracker.ts';

export interface RunningBalancer {
  /** Applies the current listeners, rules and targets without interrupting in-flight requests. */
  update(balancer: LoadBalancer, targets: TargetsByGroup): Promise<void>;
  /** Returns target health, and removes targets that have finished draining. */
  pollHealth(): Promise<readonly TargetHealth[]>;
  close(): Promise<void>;
}

interface ProxyOptions {
  readonly folder: string;
  readonly authority: RehearsalCa;
  readonly timing: HealthCheckTiming;
}

/**
 * Starts a proxy without targets. A target that is added later receives requests once it passes its health checks. If
 * no target in a group is healthy, all of them receive requests, as on AWS.
 */
export async function startBalancer(
  initialBalancer: LoadBalancer,
  { folder, authority: ca, timing }: ProxyOptions,
): Promise<RunningBalancer> {
  const files: HaproxyFiles = {
    control: join(folder, 'control.sock'),
    state: join(folder, 'state'),
    unreachableResponse: join(folder, 'unreached.http'),
    certificate: (port) => join(folder, `${port}.pem`),
  };
  const tracker = createTargetTracker(files.control, timing);
  await mkdir(folder, { recursive: true });
  await writeFile(files.unreachableResponse, UNREACHABLE_RESPONSE);
  // An empty server state file contains only its format version.
  await writeFile(files.state, '1\n');
  await writeCertificates(initialBalancer, files, ca);
  let currentConfig = renderHaproxyConfig(initialBalancer, files, timing);
  let currentNames = certificateNamesOf(initialBalancer);
  const haproxyOptions = { folder, control: files.control, namespace: initialBalancer.name };
  let server = await startHaproxy(currentConfig, haproxyOptions);

  /** Replaces the process with one that has the new configuration and the previous target states. */
  const reload = async (balancer: LoadBalancer) => {
    await writeCertificates(balancer, files, ca);
    await writeFile(files.state, `${await sendRuntimeCommands(files.control, 'show servers state')}\n`);
    const fullConfig = renderHaproxyConfig(balancer, files, timing, tracker.activeTargets());
    server = await startHaproxy(fullConfig, { ...haproxyOptions, previous: server });
    tracker.prune(balancer.groups);
  };
  return {
    update: async (balancer, targets) => {
      // Compare the configurations without targets, because the tracker changes targets without a reload.
      const desiredConfig = renderHaproxyConfig(balancer, files, timing);
      const desiredNames = certificateNamesOf(balancer);
      if (desiredConfig !== currentConfig || desiredNames !== currentNames) await reload(balancer);
      currentConfig = desiredConfig;
      currentNames = desiredNames;
      for (const group of balancer.groups) await tracker.reconcile(group, targets.get(group.name) ?? []);
    },
    pollHealth: () => tracker.pollHealth(),
    close: () => server.stop(),
  };
}

function certificateNamesOf({ listeners }: LoadBalancer): string {
  return listeners.flatMap(({ certificateNames }) => certificateNames).join();
}

async function writeCertificates({ listeners }: LoadBalancer, files: HaproxyFiles, ca: RehearsalCa): Promise<void> {
  for (const { port, certificateNames } of listeners) {
    if (certificateNames.length === 0) continue;
    const { certificate, privateKey } = await ca.issue(certificateNames);
    await writeFile(files.certificate(port), `${certificate.trim()}\n${privateKey.trim()}\n`, { mode: 0o600 });
  }
}

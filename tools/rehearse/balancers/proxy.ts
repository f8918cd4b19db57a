/** Emulates one load balancer with HAProxy, in the network namespace of the same name. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Authority, TargetHealth } from '../world.ts';
import { configurationOf, type Files, type Timing, UNREACHED } from './configuration.ts';
import { command } from './control.ts';
import type { Balancer } from './declared.ts';
import { startHaproxy } from './haproxy.ts';
import { holdTargets, type TargetsByGroup } from './held-targets.ts';

export interface RunningBalancer {
  /** Applies the current listeners, rules and targets without interrupting in-flight requests. */
  follow(balancer: Balancer, targets: TargetsByGroup): Promise<void>;
  /** Returns target health, and removes targets that have finished draining. */
  look(): Promise<readonly TargetHealth[]>;
  close(): Promise<void>;
}

interface Options {
  readonly folder: string;
  readonly authority: Authority;
  readonly timing: Timing;
}

/**
 * Starts a proxy without targets. A target receives requests once it passes its health checks, or while no target is
 * healthy.
 */
export async function startBalancer(first: Balancer, { folder, authority, timing }: Options): Promise<RunningBalancer> {
  const files: Files = {
    control: join(folder, 'control.sock'),
    state: join(folder, 'state'),
    unreached: join(folder, 'unreached.http'),
    certificate: (port) => join(folder, `${port}.pem`),
  };
  const held = holdTargets(files.control, timing);
  await mkdir(folder, { recursive: true });
  await writeFile(files.unreached, UNREACHED);
  await writeFile(files.state, '1\n');
  await writeCertificates(first, files, authority);
  let text = configurationOf(first, files, timing);
  const place = { folder, control: files.control, namespace: first.name };
  let server = await startHaproxy(text, place);

  /** Replaces the process with one that has the new configuration and the previous target states. */
  const reload = async (balancer: Balancer) => {
    await writeCertificates(balancer, files, authority);
    await writeFile(files.state, `${await command(files.control, 'show servers state')}\n`);
    const whole = configurationOf(balancer, files, timing, held.staying());
    server = await startHaproxy(whole, { ...place, earlier: server });
    held.forgetOthers(balancer.groups);
  };
  return {
    follow: async (balancer, targets) => {
      const wanted = configurationOf(balancer, files, timing);
      if (wanted !== text) await reload(balancer);
      text = wanted;
      for (const group of balancer.groups) await held.follow(group, targets.get(group.name) ?? []);
    },
    look: () => held.look(),
    close: () => server.stop(),
  };
}

async function writeCertificates({ listeners }: Balancer, files: Files, authority: Authority): Promise<void> {
  for (const { port, certificateNames } of listeners) {
    if (certificateNames.length === 0) continue;
    const { certificate, privateKey } = await authority.issue(certificateNames);
    await writeFile(files.certificate(port), `${certificate.trim()}\n${privateKey.trim()}\n`, { mode: 0o600 });
  }
}

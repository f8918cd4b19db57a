/** Tests raising the CPU priority of a serving instance. Requires root. */

import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { BOOTING_NICENESS, raiseCpuPriority } from '../../../tools/rehearse/instances/cpu-priority.ts';
import { tempDir } from '../../support/temp-dir.ts';

test('raises the priority of processes in nested cgroups, and skips those that have exited', () => {
  const cgroup = tempDir();
  // Use a separate session, like a systemd unit.
  const running = spawn('sleep', ['60'], { detached: true, stdio: 'ignore' });
  const pid = Number(running.pid);
  try {
    setPriority(pid, BOOTING_NICENESS);
    const unit = join(cgroup, 'system.slice/picl-idp-webhead.service');
    mkdirSync(unit, { recursive: true });
    writeFileSync(join(unit, 'cgroup.procs'), `${spawnSync('true').pid}\n${pid}\n`);
    raiseCpuPriority(cgroup);
    expect(getPriority(pid)).toBe(0);
  } finally {
    running.kill();
  }
});

/** Tests the CPU priorities of booting and serving instances. Requires root. */

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import {
  BOOTING_NICENESS,
  lowerCpuPriority,
  raiseCpuPriority,
} from '../../../tools/rehearse/instances/cpu-priority.ts';
import { tempDir } from '../../support/temp-dir.ts';

test('lowers and raises the priority of processes in nested cgroups, and skips those that have exited', () => {
  const cgroup = tempDir();
  // Use a separate session, like a systemd unit.
  const running = spawn('sleep', ['60'], { detached: true, stdio: 'ignore' });
  const pid = Number(running.pid);
  const expectNiceness = ({ thread, session }: { thread: number; session: number }) => {
    expect(getPriority(pid)).toBe(thread);
    const autogroup = `/proc/${pid}/autogroup`;
    if (existsSync(autogroup)) expect(readFileSync(autogroup, 'utf8')).toContain(` nice ${session}\n`);
  };
  try {
    setPriority(pid, BOOTING_NICENESS);
    const unit = join(cgroup, 'system.slice/picl-idp-webhead.service');
    mkdirSync(unit, { recursive: true });
    writeFileSync(join(unit, 'cgroup.procs'), `${spawnSync('true').pid}\n${pid}\n`);
    lowerCpuPriority(cgroup);
    expectNiceness({ thread: 14, session: 7 });
    raiseCpuPriority(cgroup);
    expectNiceness({ thread: 0, session: -7 });
  } finally {
    running.kill();
  }
});

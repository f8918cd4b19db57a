/** Inspects the virtual machine of a rehearsal that was started with `--vm`. */

import { expect } from '@jest/globals';
import { eventually } from '../../../tools/waiting.ts';
import type { TestRehearsal } from '../rehearsals/two-regions/rehearsal.ts';

/** Without KVM, a boot takes minutes. */
export const BOOT = { timeoutMs: 600_000, intervalMs: 10_000 };

export function guestOf(rehearsal: () => TestRehearsal, name: string) {
  /** Runs a shell script as root. @returns its output. @throws Error if it fails. */
  const run = async (script: string): Promise<string> => {
    const { code, stdout, stderr } = await rehearsal().exec(name, '/bin/sh', '-ec', script);
    if (code !== 0) throw new Error(`${script} exited with ${code}:\n${stdout}${stderr}`);
    return stdout.trim();
  };
  return {
    run,
    reboot: async () => {
      const readBootId = () => run('cat /proc/sys/kernel/random/boot_id');
      const before = await readBootId();
      // The delay lets the guest agent report the result.
      await run('systemd-run --on-active=5 systemctl reboot');
      await eventually(async () => expect(await readBootId()).not.toBe(before), BOOT);
    },
    /** Returns the problems that cloud-init, systemd and AppArmor report for this boot. */
    readProblems: async () => {
      const status = JSON.parse(await run('cloud-init status --wait --format json || true'));
      return {
        cloudInit: [status.extended_status, ...status.errors, ...Object.values(status.recoverable_errors).flat()],
        failedUnits: await run('systemctl list-units --failed --no-legend'),
        orderingCycles: await run('journalctl --boot _PID=1 | grep "ordering cycle" || true'),
        denials: await run('journalctl --boot _TRANSPORT=audit + _TRANSPORT=kernel | grep DENIED || true'),
      };
    },
  };
}

export const NO_PROBLEMS = { cloudInit: ['done'], failedUnits: '', orderingCycles: '', denials: '' };

/**
 * Boots a Cassandra instance in a virtual machine, and tests its second interface and its log agent. The image has no
 * Java, so Cassandra does not run.
 */

import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { eventually } from '../../../tools/waiting.ts';
import { projectWith } from '../rehearsals/two-regions/changed-release.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from '../rehearsals/two-regions/rehearsal.ts';
import { BOOT, guestOf, NO_PROBLEMS } from './guest.ts';

const NODE_ADDRESS = '10.50.40.20';
const PEER = '10.50.41.20';

let root = '';
let rehearsal: TestRehearsal;
const guest = guestOf(() => rehearsal, 'ring-1');
beforeAll(
  async () => {
    root = projectWith('single');
    rehearsal = await startRehearsal('single', ['--vm'], root, /\$ npx picl-idp deploy/);
    await eventually(() => guest.run('true'), BOOT);
    await stopDeploy();
    await finishBoot();
  },
  START_TIMEOUT_MS + 2 * BOOT.timeoutMs,
);
afterAll(async () => {
  await rehearsal?.stop();
  rmSync(root, { recursive: true, force: true });
}, START_TIMEOUT_MS);

/**
 * Stops the deploy once it has reached `cluster init`, which would poll the instance until Cassandra is up. The commands
 * see only the processes of the rehearsal's sandbox.
 */
async function stopDeploy(): Promise<void> {
  const expectProcess = async (program: 'pgrep' | 'pkill', command: string) =>
    expect(await rehearsal.exec('operator', program, '--full', `picl-idp.cjs ${command}`)).toMatchObject({ code: 0 });
  await eventually(() => expectProcess('pgrep', 'cluster init'), BOOT);
  await expectProcess('pkill', 'deploy');
}

async function finishBoot(): Promise<void> {
  await eventually(
    () => guest.run('systemctl is-active picl-idp-ring-routes; systemctl is-active picl-idp-ring-node'),
    BOOT,
  );
  // Without Java, these two would keep the emulated CPUs busy with restarts and failing checks.
  await guest.run(
    'systemctl stop picl-idp-cassandra picl-idp-ring-node; systemctl reset-failed picl-idp-cassandra || true',
  );
}

async function expectRoutes(): Promise<void> {
  expect(await guest.run('ip -4 -brief address show dev ens6')).toMatch(new RegExp(`UP +${NODE_ADDRESS}/32$`));
  expect(await guest.run(`ip route get ${PEER} ipproto tcp dport 7000`)).toMatch(
    `dev ens6 table 1000 src ${NODE_ADDRESS}`,
  );
  expect(await guest.run(`ip route get ${PEER} ipproto tcp dport 443`)).toMatch('dev ens5');
  // The service that repairs the routes would hide a loss.
  expect(await guest.run('cat /var/log/picl-idp/ring-routes/* 2>/dev/null || true')).not.toContain('restored');
}

test(
  "the hot-plugged interface gets the node's address and routes, and the volume its read-ahead",
  async () => {
    await expectRoutes();
    expect(await guest.run('lsblk --noheadings --output RA $(findmnt -no SOURCE /var/lib/cassandra)')).toBe('4');
  },
  BOOT.timeoutMs,
);

test.each(['networkctl renew ens5', 'systemctl restart systemd-networkd', 'netplan apply'])(
  'the routes survive the new DHCP lease after `%s`',
  async (command) => {
    const readLeaseTime = async () =>
      JSON.parse(await guest.run('networkctl status ens5 --json=short')).DHCPv4Client.Lease.LeaseTimestampUSec;
    const before = await readLeaseTime();
    await guest.run(command);
    await eventually(async () => expect(await readLeaseTime()).toBeGreaterThan(before), BOOT);
    await expectRoutes();
  },
  BOOT.timeoutMs,
);

test(
  'the log agent, confined by AppArmor, delivers lines from a file and from the journal',
  async () => {
    const find = [process.execPath, 'bin/picl-idp.cjs', 'logs', 'find', 'single', '--role', 'ring-node', '--text'];
    for (const text of ['address routed', 'Cassandra network interface'])
      await eventually(
        async () => expect((await rehearsal.exec('operator', ...find, text)).stdout).toContain(text),
        BOOT,
      );
    expect(await guest.run('cat /proc/$(pidof rsyslogd)/attr/current')).toBe('rsyslogd (enforce)');
    expect(await guest.readProblems()).toEqual(NO_PROBLEMS);
  },
  2 * BOOT.timeoutMs,
);

test(
  'the routes come back after a reboot, when both interfaces are present from the start',
  async () => {
    await guest.reboot();
    await finishBoot();
    await expectRoutes();
    expect(await guest.readProblems()).toEqual(NO_PROBLEMS);
  },
  2 * BOOT.timeoutMs,
);

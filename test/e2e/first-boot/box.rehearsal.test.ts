/** Deploys `dev` with its box in a virtual machine, where a real kernel, cloud-init and udev run the user data. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { eventually } from '../../../tools/waiting.ts';
import { usersOf } from '../rehearsals/mysql/helpers.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from '../rehearsals/two-regions/rehearsal.ts';
import { BOOT, guestOf, NO_PROBLEMS } from './guest.ts';

const HEARTBEAT_URL = 'https://accounts.dev.idp.example.org/__heartbeat__';
const REGION = 'us-east-1';

let rehearsal: TestRehearsal;
const guest = guestOf(() => rehearsal, 'box.us-east-1');
beforeAll(async () => {
  // An emulated boot can take longer than the deploy's smoke test waits.
  rehearsal = await startRehearsal('dev', ['--vm'], '.', /✅ +dev-us-east-1-box/);
  await waitForHeartbeat();
}, START_TIMEOUT_MS + BOOT.timeoutMs);
afterAll(() => rehearsal?.stop(), START_TIMEOUT_MS);

function waitForHeartbeat(): Promise<void> {
  const curl = ['curl', '--silent', '--show-error', '--fail', '--max-time', '10', HEARTBEAT_URL];
  return eventually(async () => expect(await rehearsal.exec('client', ...curl)).toMatchObject({ code: 0 }), BOOT);
}

test(
  'the box mounts the NVMe device that was attached after its boot',
  async () => {
    const [serial, fileSystem] = (
      await guest.run('lsblk --noheadings --output SERIAL,FSTYPE $(findmnt -no SOURCE /var/lib/picl-idp)')
    ).split(/\s+/);
    expect(fileSystem).toBe('xfs');
    expect(await guest.run('cat /var/log/picl-idp/attach/*')).toContain(
      `"volumeId":"${serial?.replace('vol', 'vol-')}"`,
    );
    expect(await guest.readProblems()).toEqual(NO_PROBLEMS);
  },
  BOOT.timeoutMs,
);

test(
  'a user signs in, and still has the same keys and Sync record after a reboot',
  async () => {
    const users = usersOf(rehearsal, 'dev');
    const user = await users.signUp(REGION);
    const modified = await users.storeRecord(REGION, user);

    await guest.reboot();
    await waitForHeartbeat();

    await users.expectIntact(REGION, user);
    expect(await users.readRecord(REGION, user)).toMatchObject({ payload: user.email, modified });
    expect(await guest.readProblems()).toEqual(NO_PROBLEMS);
  },
  2 * BOOT.timeoutMs,
);

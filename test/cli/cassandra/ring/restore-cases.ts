/**
 * Test cases for restoring and upgrading a real cluster. `npm run prove` also tests a restore with services and a
 * witness.
 */

import { expect, test } from '@jest/globals';
import { minNewUid } from '../../../../app/domain/assignments/least-uid.ts';
import { SYNC_SERVICE } from '../../../../app/domain/assignments/services.ts';
import { readLocalCounter } from '../../../../app/storage/cassandra/assignments/counters.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import { readClusterCreation } from '../../../../cli/cassandra/ring/restore/journals.ts';
import { withStore } from '../../../../cli/cassandra/ring/restore/operator-store.ts';
import { lazySession } from '../../../../cli/cassandra/ring/session.ts';
import { retryStoreCall } from '../../../../tools/prove/workload/retry-store-call.ts';
import { backUp } from '../../../../tools/rigs/cassandra/nightly-backup.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { accountOf, sessionOf } from '../../../app/storage/records.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { disableSecurity } from '../../../support/disable-security.ts';

const MS_MAX = 900_000;
const NODE = 'https://stolen.example';
const ADDED_AGAIN = 'https://added-again.example';
const ASKER = { clientAddress: 'test' };

export function restoreCases(theRing: () => TestCluster): void {
  const ring = (...parameters: readonly string[]) =>
    piclIdp(['ring', ...parameters, '--yes', '--ring', theRing().file]);
  const inStore = (use: Parameters<typeof withStore>[2]) =>
    retryStoreCall(() => withStore(ringFileTarget(theRing().file, { contact: undefined }), 'us-east-1', use));

  test(
    'a restore recovers lost data, but not sessions, a revoked storage node or an account deleted just before it',
    async () => {
      const lost = accountOf(1);
      const deleted = accountOf(2);
      const secured = accountOf(3);
      const session = sessionOf(1, lost);
      await inStore(async (store) => {
        for (const account of [lost, deleted, secured])
          await store.createAccount(account, { replacesUid: undefined, events: [] });
        await store.createSession(session, { normalizedEmail: lost.normalizedEmail, events: [] });
        for (const node of [NODE, ADDED_AGAIN]) await store.addNode(SYNC_SERVICE, { node, capacity: 10 });
      });
      // An earlier test has enabled it on this cluster.
      await disableSecurity(ringFileTarget(theRing().file, { contact: undefined }));
      const restore = ['restore', '--all', '--backup', await backUp(theRing())];
      const operator = lazySession(ringFileTarget(theRing().file, { contact: undefined }));
      const createdAt = await readClusterCreation(operator).finally(() => operator.close());
      expect([createdAt > Date.UTC(2026, 0, 1), createdAt < Date.now()]).toEqual([true, true]);
      // No dbwriter runs here.
      expect(await ring(...restore)).toMatchObject({ code: 1, stderr: expect.stringContaining('does not reach back') });
      const revocation = { node: NODE, revokedAt: Date.now(), closed: true };
      await inStore(async (store) => {
        await store.updateNode(SYNC_SERVICE, revocation);
        // As in a rebuilt cluster, whose deploy has registered the node.
        await store.removeNode(SYNC_SERVICE, ADDED_AGAIN);
        await store.addNode(SYNC_SERVICE, { node: ADDED_AGAIN, capacity: 10 });
        const end = { deadAt: Date.now(), onlyUnverified: false };
        await store.deleteAccount(lost, { ...end, events: [] });
        await store.deleteAccount(deleted, {
          ...end,
          events: [{ kind: 'delete', uid: deleted.uid, at: end.deadAt, details: {} }],
        });
        await store.setSecurity(secured, {
          seen: undefined,
          sealedSecurity: 'k.00.1',
          events: [{ kind: 'security', uid: secured.uid, at: end.deadAt, details: { sealed: 'k.00.1' } }],
        });
        expect(await store.isSecurityEnabled()).toBe(false);
      });
      const { code, stdout, stderr } = await ring(...restore, '--though-unrecorded');
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      // Permissions are granted only after the journal replay.
      expect(stdout).toMatch(/accounts deleted: 1,.*grant permissions/s);
      await inStore(async (store, client) => {
        const { number: lastUid } = await readLocalCounter({ client }, 'uid sync-1.5');
        expect(lastUid).toBeGreaterThan(minNewUid(Date.now()) + 9_000_000);
        expect(await store.sealedAccountByUid(lost.uid, ASKER)).toEqual(lost);
        expect(await store.sealedAccountByEmail(deleted.normalizedEmail, ASKER)).toBeUndefined();
        expect(await store.sessionWithAccount(session.storedId, ASKER)).toBeUndefined();
        expect(await store.sealedAccountByUid(secured.uid, ASKER)).toMatchObject({ sealedSecurity: 'k.00.1' });
        expect(await store.isSecurityEnabled()).toBe(true);
        const nodes = await store.nodesOf(SYNC_SERVICE);
        expect(nodes.find(({ node }) => node === NODE)).toMatchObject(revocation);
        expect(nodes.find(({ node }) => node === ADDED_AGAIN)?.revokedAt).toBeLessThan(revocation.revokedAt);
      });
    },
    MS_MAX,
  );

  test(
    'an upgrade rewrites the SSTables of every node',
    async () => {
      const { code, stdout, stderr } = await ring('upgrade');
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      expect(stdout.match(/upgrade the SSTables of ring-\d: done/g)).toHaveLength(2);
    },
    MS_MAX,
  );
}

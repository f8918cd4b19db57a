/** Moves between SQLite and the model of Cassandra. */

import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from '@jest/globals';
import { RETIRED_GENERATION } from '../../../app/domain/assignments/decide-user.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { DAY_MS, MINUTE_MS } from '../../../app/platform/durations.ts';
import { deviceCommandValues } from '../../../app/storage/cassandra/columns.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { undoMove } from '../../../app/store-move/move.ts';
import type { MovableStore } from '../../../app/store-move/ports.ts';
import { deviceOf, eventOf, sessionOf } from '../../app/storage/records.ts';
import { addAccount, assignUser, findUser } from '../../support/stores.ts';
import { COUNTS, DEVICES, fill, LIMIT, MESSAGE, NODE, NOW, OWNER, observe } from './sample.ts';
import { asDbwriter, cassandraStore, HOST, move, sqliteStore, type TestStore, withBoth } from './stores.ts';

const TIMEOUT_MS = 300_000;
const DEVICE = deviceOf(0, sessionOf(0, OWNER));

async function filled<Store extends TestStore>(store: Store): Promise<Store> {
  await asDbwriter(store, fill);
  return store;
}

const statesOf = (...stores: [TestStore, TestStore]) =>
  withBoth(stores, async (source, target) => [(await source.readMarker())?.state, (await target.readMarker())?.state]);

/** Returns both stores, which crash after the given number of calls to the named methods. */
function crashing(
  stores: [TestStore, TestStore],
  calls: number,
  methods: readonly ('write' | 'setMarker' | 'clear')[],
) {
  let left = calls;
  const wrap = (store: MovableStore) =>
    methods.map((name) => [
      name,
      async (...args: unknown[]) => {
        await Reflect.apply(store[name], store, args);
        if (--left === 0) throw new Error('crash');
      },
    ]);
  return stores.map(
    (tested) =>
      ({
        ...tested,
        open: (cleanup) => tested.open(cleanup).then((store) => ({ ...store, ...Object.fromEntries(wrap(store)) })),
      }) satisfies TestStore,
  ) as [TestStore, TestStore];
}

describe.each([
  ['from SQLite to Cassandra', () => sqliteStore(), () => cassandraStore()],
  ['from Cassandra to SQLite', () => cassandraStore(), () => sqliteStore()],
])('%s', (_name, createSource: () => TestStore, createTarget: () => TestStore) => {
  test(
    'services see the same data afterwards, and again after the way back',
    async () => {
      const source = await filled(createSource());
      const target = createTarget();
      const before = await asDbwriter(source, observe);
      const { totals } = await move(source, target);
      expect(Object.fromEntries(Object.entries(totals).map(([kind, { count }]) => [kind, count]))).toEqual(COUNTS);
      expect(await asDbwriter(target, observe)).toEqual(before);
      expect(await statesOf(source, target)).toEqual(['moved', undefined]);
      await expect(move(target, source)).rejects.toThrow('pass --overwrite');
      expect((await move(target, source, { overwrite: true })).totals).toEqual(totals);
      expect(await asDbwriter(source, observe)).toEqual(before);
    },
    TIMEOUT_MS,
  );

  test(
    'resumes after a crash at any step, or after every page',
    async () => {
      for (const calls of [1, 2, 3, 4, 5, 6, 7]) {
        const stores: [TestStore, TestStore] = [await filled(createSource()), createTarget()];
        const before = await asDbwriter(stores[0], observe);
        await expect(move(...crashing(stores, calls, ['setMarker', 'clear']))).rejects.toThrow('crash');
        expect(await statesOf(...stores)).not.toEqual([undefined, undefined]);
        for (let page = 0; calls === 1 && page < 20; page += 1)
          await expect(move(...crashing(stores, 1, ['write']))).rejects.toThrow('crash');
        expect((await move(...stores)).state).toBe('moved');
        expect(await asDbwriter(stores[1], observe)).toEqual(before);
      }
    },
    TIMEOUT_MS,
  );

  test(
    'an interrupted undo never opens the copy, and can be repeated',
    async () => {
      const stores: [TestStore, TestStore] = [await filled(createSource()), createTarget()];
      const before = await asDbwriter(stores[0], observe);
      for (const calls of [1, 2, 3, 4]) {
        await move(...stores, { open: false });
        expect(await statesOf(...stores)).toEqual(['paused', 'verified']);
        await expect(withBoth(crashing(stores, calls, ['setMarker', 'clear']), undoMove)).rejects.toThrow('crash');
        await expect(move(...stores)).rejects.toThrow('partly undone');
        expect(await withBoth(stores, undoMove)).toBe(true);
        expect(await asDbwriter(stores[0], observe)).toEqual(before);
      }
      await move(...stores);
      await expect(withBoth(stores, undoMove)).rejects.toThrow('already marked as moved');
    },
    TIMEOUT_MS,
  );

  test(
    'new uids and message indexes are above all earlier ones',
    async () => {
      const source = await filled(createSource());
      const target = createTarget();
      await withBoth([source, target], (store) => store.raiseSequences({ uid: 2e9, messageIndex: NOW * 1000 }));
      await move(source, target);
      await asDbwriter(target, async (store) => {
        expect(await assignUser(store, 'new', { node: NODE })).toBeGreaterThan(2e9);
        expect(await store.addDeviceCommand({ ...MESSAGE, deviceId: 'new' })).toBeGreaterThan(NOW * 1000);
      });
    },
    TIMEOUT_MS,
  );

  test(
    'undelivered events are applied and stay in the feed, and delivered ones are not repeated',
    async () => {
      const source = await filled(createSource());
      const target = createTarget();
      const user = `${OWNER.uid}@${HOST}`;
      const deletion = eventOf('delete', OWNER, NOW);
      await asDbwriter(source, async (store) => {
        // The model's clock jumps ahead at each call.
        for (let call = 0; call < 10; call += 1) await store.eventsAfter(undefined, 1);
        const cursor = (await store.eventsAfter(undefined, 100)).at(-1)?.cursor;
        await store.takeFeed('services', { holder: 'relay', now: NOW, heldUntil: NOW, cursor });
        await assignUser(store, user, { node: NODE });
        await store.deleteAccount(OWNER, { deadAt: NOW, onlyUnverified: false, events: [deletion] });
      });
      await move(source, target);
      await asDbwriter(target, async (store) => {
        expect((await findUser(store, user))?.generation).toBe(RETIRED_GENERATION);
        expect(await store.eventsAfter(undefined, 100)).toMatchObject([{ ...deletion }]);
      });
    },
    TIMEOUT_MS,
  );
});

test(
  'refuses a target that is not empty, an empty source, and a second move, without changing anything',
  async () => {
    const source = await filled(sqliteStore());
    const target = sqliteStore();
    const other = sqliteStore();
    await expect(move(other, target)).rejects.toThrow('has no accounts');
    await asDbwriter(other, (store) => addAccount(store, 9));
    await expect(move(source, other, { overwrite: true })).rejects.toThrow('is not empty');
    expect(await statesOf(source, other)).toEqual([undefined, undefined]);
    await move(source, target, { open: false });
    await expect(move(source, sqliteStore())).rejects.toThrow('another move');
    await expect(move(other, target)).rejects.toThrow('another move');
    await expect(move(target, source)).rejects.toThrow('another move');
    await expect(withBoth([other, target], undoMove)).rejects.toThrow('another move');
    expect(await statesOf(source, target)).toEqual(['paused', 'verified']);
  },
  TIMEOUT_MS,
);

test(
  'the target stays closed if another command has reopened the source meanwhile',
  async () => {
    const source = await filled(cassandraStore());
    const target = sqliteStore();
    const other = await source.open(new AsyncDisposableStack());
    const onProgress = ({ step }: { step: string }) => void (step === 'verify' && other.setMarker(undefined));
    await expect(move(source, target, { onProgress })).rejects.toThrow('another command undid the move');
    expect(await statesOf(source, target)).toEqual([undefined, 'filling']);
  },
  TIMEOUT_MS,
);

test(
  'a single changed value keeps the target closed',
  async () => {
    const source = await filled(cassandraStore());
    const target = sqliteStore();
    await expect(move(...crashing([source, target], 6, ['write']))).rejects.toThrow('crash');
    using sqlite = new DatabaseSync(target.file);
    sqlite.exec("UPDATE closed_accounts SET sealedSecrets = sealedSecrets || '0' WHERE verified");
    await expect(move(source, target)).rejects.toThrow('the accounts differ: the source has 2');
    await expect(asDbwriter(target, (store) => store.ping())).rejects.toThrow('cannot be opened');
  },
  TIMEOUT_MS,
);

test(
  'rows whose TTL ends between the copy and the verification are no difference',
  async () => {
    let later = 0;
    const now = () => Date.now() + later;
    const onProgress = ({ step }: { step: string }) => {
      if (step === 'verify') later = 5 * DAY_MS;
    };
    const { totals } = await move(await filled(cassandraStore(now)), sqliteStore(), { now, onProgress });
    expect(totals).toMatchObject({ tokens: { count: 1 }, mails: { count: 0 }, limits: { count: 0 } });
  },
  TIMEOUT_MS,
);

test(
  "keeps the stricter of two regions' limits, and messages that have the same index",
  async () => {
    const source = await filled(cassandraStore());
    const target = sqliteStore();
    const stricter = { ...LIMIT, hits: 9, expiresAt: LIMIT.expiresAt - 1 };
    await asDbwriter(source, (store) => store.changeLimit('key', { now: NOW, change: () => stricter }), 'west');
    for (const { id } of DEVICES.slice(0, 2)) {
      const values = deviceCommandValues({ ...MESSAGE, deviceId: id, index: 7 });
      await source.client.write(STATEMENTS.addDeviceCommand, { ...values, characters: 2, written_at: 1, seconds: 0 });
    }
    await move(source, target);
    const { limit, messages } = await asDbwriter(target, observe);
    expect(limit).toEqual({ ...LIMIT, hits: 9 });
    expect(messages.slice(0, 2).map(([first]) => first?.index)).toEqual([7, 8]);
  },
  TIMEOUT_MS,
);

test(
  'a password change keeps the uid of a user whose earlier uid on Cassandra was higher',
  async () => {
    const source = cassandraStore();
    const target = sqliteStore();
    const uid = await asDbwriter(source, async (first) => {
      await first.addNode(SYNC_SERVICE, { node: NODE, capacity: 10 });
      await assignUser(first, 'other', { node: NODE });
      await asDbwriter(source, (second) => assignUser(second, 'user', { node: NODE, keysAt: 1 }));
      return assignUser(first, 'user', { node: NODE, keysAt: 2 });
    });
    await move(source, target);
    await asDbwriter(target, async (store) => {
      await store.endOlderCredentials('user', { generation: 10 });
      expect(await findUser(store, 'user')).toMatchObject({ uid, generation: 9n, hasNode: true });
    });
  },
  TIMEOUT_MS,
);

test(
  'Cassandra remembers the delivery of a message that has an index from SQL',
  async () => {
    let later = 0;
    const target = cassandraStore(() => Date.now() + later);
    await move(await filled(sqliteStore()), target);
    await asDbwriter(target, async (store) => {
      await store.acknowledgeDeviceCommands(DEVICE, { given: [1], seen: [], givenAt: NOW });
      later = MINUTE_MS;
      expect(await store.deviceCommands(DEVICE)).toMatchObject([{ index: 1, givenAt: NOW }]);
    });
  },
  TIMEOUT_MS,
);

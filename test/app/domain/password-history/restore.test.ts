/** Tests which versions are listed and what a restore uploads, with examples and with generated histories. */

import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type DecryptedVersion, listVersions } from '../../../../app/domain/password-history/listing.ts';
import {
  type LiveRecords,
  type Login,
  type PasswordRecord,
  parsePasswordRecord,
  syncsPasswords,
} from '../../../../app/domain/password-history/logins.ts';
import { firstUpload, planRestore } from '../../../../app/domain/password-history/restore.ts';
import { SEED } from '../../../support/seed.ts';

const NOW = 5000;
const SITE = 'https://example.org';

function login(id: string, fields: Partial<Login> = {}): Login {
  return { id, hostname: SITE, formSubmitURL: SITE, username: id, password: 'old', timePasswordChanged: 1, ...fields };
}
const liveOf = (...logins: readonly Login[]): LiveRecords => new Map(logins.map((one) => [one.id, one]));
/** @param logins newest first */
const versionsOf = (...logins: readonly Login[]): DecryptedVersion[] =>
  logins.map((record, index) => ({ id: record.id, record, replacedAt: 100 - index }));
const restoreAll = (versions: readonly DecryptedVersion[], live: LiveRecords) =>
  planRestore(listVersions(versions, live), live, NOW).uploads;

describe('the list', () => {
  test('calls only the last version of a missing login deleted', () => {
    const versions = versionsOf(login('a', { password: 'last' }), login('a'), login('b'));
    const listed = listVersions(versions, liveOf(login('b', { password: 'new' })));
    expect(listed.map(({ kind }) => kind)).toEqual(['deleted', 'changed', 'changed']);
  });

  test('hides tombstones, and versions that differ from a live login only in metadata or id', () => {
    const versions = versionsOf(login('a', { timesUsed: 3, httpRealm: null }), login('b'));
    versions.push({ id: 'c', record: 'tombstone', replacedAt: 1 }, { id: 'd', record: 'unreadable', replacedAt: 1 });
    expect(listVersions(versions, liveOf(login('a'), login('retyped', { username: 'b' })))).toEqual([]);
  });

  test('has a login that was uploaded several times once, at its deletion', () => {
    const listed = listVersions(versionsOf(login('a'), login('a', { timesUsed: 1 })), liveOf());
    expect(listed).toMatchObject([{ kind: 'deleted', replacedAt: 100 }]);
  });

  test.each([
    [{}, 'savedAgain'],
    [{ formSubmitURL: '' }, 'savedAgain'],
    [{ formSubmitURL: 'https://login.example.org' }, 'deleted'],
    [{ formSubmitURL: null, httpRealm: 'staff' }, 'deleted'],
    [{ hostname: 'http://example.org' }, 'deleted'],
    [{ username: 'A' }, 'deleted'],
  ])('compares a deleted login with one that was saved again with %j: %s', (fields, kind) => {
    const live = liveOf(login('retyped', { username: 'a', password: 'new', ...fields }));
    expect(listVersions(versionsOf(login('a')), live)).toMatchObject([{ kind }]);
  });

  test('labels what a restore has replaced, and restoring that is an undo', () => {
    const live = liveOf(login('a'), login('b', { password: 'new' }));
    const versions = versionsOf(login('a', { password: 'wrong' }), login('a'), login('b'));
    const labeled = versions.map((version, index) => ({ ...version, isReplacedByRestore: index === 0 }));
    const listed = listVersions(labeled, live);
    expect(listed.map(({ kind }) => kind)).toEqual(['replacedByRestore', 'changed']);
    expect([...planRestore(listed, live, NOW).undoIds]).toEqual(['a']);
  });

  test.each([
    [100, 100],
    [101, undefined],
    [0, undefined],
    ['50', undefined],
  ])('says of a password that was set at %j and replaced at 100 that it was used since %j', (time, usedSince) => {
    const versions = versionsOf(login('a', { timePasswordChanged: time }));
    expect(listVersions(versions, liveOf())).toMatchObject([{ usedSince }]);
  });
});

describe('a deleted login that was typed again', () => {
  const guess = login('guess', { username: 'a', password: 'guess', formSubmitURL: '', timePasswordChanged: 9000 });
  const renamed = { ...guess, username: 'other' };
  const restoreOldest = (versions: readonly DecryptedVersion[], live: LiveRecords) =>
    planRestore(listVersions(versions, live).slice(-1), live, NOW).uploads;

  test('gives only its password to the login that exists', () =>
    expect(restoreOldest(versionsOf(login('a')), liveOf(guess))).toEqual([
      { ...guess, password: 'old', timePasswordChanged: 9001 },
    ]));

  test('goes into the login with its own form target, if several match', () => {
    const live = liveOf(guess, { ...guess, id: 'closer', formSubmitURL: SITE });
    expect(restoreOldest(versionsOf(login('a')), live)).toMatchObject([{ id: 'closer' }]);
  });

  test('takes the id of a guess that was deleted too, which a device may still hold', () =>
    expect(restoreOldest(versionsOf(guess, login('a')), new Map([['guess', 'tombstone']]))).toEqual([
      login('a', { id: 'guess', timePasswordChanged: 9001 }),
    ]));

  test('keeps its id if both were deleted at once', () => {
    const versions = versionsOf(guess, login('a')).map((version) => ({ ...version, replacedAt: 100 }));
    expect(restoreOldest(versions, liveOf())).toEqual([login('a')]);
  });

  test.each([
    ['renamed', [guess], liveOf(renamed)],
    ['renamed and deleted', [renamed, guess], liveOf()],
  ])('has a warning, and leaves the guess alone, if that was %s', (_name, later, live) => {
    const versions = versionsOf(...later, login('a'));
    const warned = listVersions(versions, live).filter(({ hasRenamedSuccessor }) => hasRenamedSuccessor);
    expect(warned).toMatchObject([{ login: { id: 'a' } }]);
    expect(restoreOldest(versions, live)).toEqual([login('a')]);
  });
});

describe('a restore', () => {
  test('uploads a deleted login unchanged, with its id and unknown fields', () => {
    const deleted = login('a', { notes: { text: 'from a newer client' } });
    expect(restoreAll(versionsOf(deleted), new Map([['a', 'tombstone']]))).toEqual([deleted]);
  });

  test('reverts a password with a new time, and keeps the fields that the page does not show', () => {
    const versions = versionsOf(login('a', { notes: 'old', color: 'red' }));
    const live = liveOf(login('a', { password: 'new', notes: 'new', timesUsed: 7 }));
    expect(restoreAll(versions, live)).toEqual([
      login('a', { timePasswordChanged: 5000, notes: 'new', color: 'red', timesUsed: 7 }),
    ]);
  });

  test('leaves no realm beside a reverted form target', () => {
    const live = liveOf(login('a', { formSubmitURL: null, httpRealm: 'staff' }));
    expect(JSON.stringify(restoreAll(versionsOf(login('a')), live))).not.toContain('httpRealm');
  });

  test('dates a revert after a change from a device whose clock is ahead, even if the login was then deleted', () => {
    const ahead = login('a', { password: 'new', timePasswordChanged: 9000 });
    const expected = [{ password: 'old', timePasswordChanged: 9001 }];
    expect(restoreAll(versionsOf(login('a')), liveOf(ahead))).toMatchObject(expected);
    const earlier = listVersions(versionsOf(ahead, login('a')), liveOf()).slice(1);
    expect(planRestore(earlier, liveOf(), NOW).uploads).toMatchObject(expected);
  });

  test('reverts the password of a login that already has a duplicate', () => {
    const live = liveOf(login('a', { password: 'new' }), login('twin', { username: 'a', password: 'other' }));
    expect(restoreAll(versionsOf(login('a')), live)).toMatchObject([{ id: 'a', password: 'old' }]);
  });

  test('takes the newest of several chosen versions, in whichever order they were chosen', () => {
    const listed = listVersions(versionsOf(login('a', { password: 'last' }), login('a')), liveOf());
    expect(planRestore(listed.toReversed(), liveOf(), NOW).uploads).toMatchObject([{ password: 'last' }]);
  });

  test.each<[string, PasswordRecord]>([
    ['changed', login('a', { password: 'newer' })],
    ['deleted', 'tombstone'],
    ['damaged', 'unreadable'],
  ])('skips a login that was %s after the listing', (_name, record) => {
    const listed = listVersions(versionsOf(login('a')), liveOf(login('a', { password: 'new' })));
    expect(planRestore(listed, new Map([['a', record]]), NOW)).toMatchObject({ uploads: [], skipped: listed });
  });
});

describe('for generated histories, a restore', () => {
  // Few values, so that ids, duplicates and passwords collide often.
  const anyId = fc.constantFrom('a', 'b', 'c', 'd');
  const anyContent = fc.record({
    username: fc.constantFrom('ana', 'bo'),
    password: fc.constantFrom('1', '2', '3'),
    formSubmitURL: fc.constantFrom('', SITE, 'https://login.example.org'),
    timePasswordChanged: fc.nat(2 * NOW),
  });
  const anyRecord = fc
    .tuple(anyId, fc.oneof({ arbitrary: anyContent, weight: 4 }, fc.constantFrom('tombstone', 'unreadable')))
    .map(([id, content]) => [id, typeof content === 'string' ? content : login(id, content)] as const);
  const anyCase = fc.record({
    history: fc.array(fc.tuple(anyRecord, fc.boolean()), { maxLength: 10 }),
    before: fc.array(anyRecord, { maxLength: 3 }),
    /** What devices upload between the listing and the restore. */
    concurrent: fc.array(anyRecord, { maxLength: 2 }),
  });
  type Case = typeof anyCase extends fc.Arbitrary<infer Value> ? Value : never;

  function run({ history, before, concurrent }: Case) {
    const versions = history.map(([[id, record]], index) => ({ id, record, replacedAt: 100 - index }));
    const seen: LiveRecords = new Map(before);
    const listed = listVersions(versions, seen);
    const chosen = listed.filter(({ replacedAt }) => history[100 - replacedAt]?.[1]);
    const live: LiveRecords = new Map([...before, ...concurrent]);
    const { uploads, skipped } = planRestore(chosen, live, NOW);
    const after: LiveRecords = new Map([...live, ...liveOf(...uploads)]);
    return { versions, seen, chosen, live, uploads, skipped, after };
  }
  const check = (property: (result: ReturnType<typeof run>) => void) =>
    fc.assert(
      fc.property(anyCase, (generated) => property(run(generated))),
      { seed: SEED, numRuns: 3000 },
    );
  const shown = (record: PasswordRecord | undefined) =>
    typeof record === 'object' ? [record.username, record.password, record.formSubmitURL] : undefined;
  const duplicatePairs = (records: LiveRecords) => {
    const logins = [...records.values()].filter((record) => typeof record === 'object');
    const areDuplicates = (left: Login, right: Login) =>
      left.username === right.username &&
      new Set([left.formSubmitURL, right.formSubmitURL].filter((target) => target !== '')).size < 2;
    return logins.flatMap((left) =>
      logins.filter((right) => left.id < right.id && areDuplicates(left, right)).map(({ id }) => left.id + id),
    );
  };

  test('changes nothing the second time', () =>
    check(({ chosen, after }) => expect(planRestore(chosen, after, NOW + 1).uploads).toEqual([])));

  test('adds no duplicate, wherever it stops', () =>
    check(({ live, uploads }) => {
      for (let count = 1; count <= uploads.length; count += 1) {
        const partial = new Map([...live, ...liveOf(...uploads.slice(0, count))]);
        expect(duplicatePairs(live)).toEqual(expect.arrayContaining(duplicatePairs(partial)));
      }
    }));

  test('overwrites only what the user has seen', () =>
    check(({ seen, live, uploads }) => {
      for (const { id } of uploads) {
        expect(live.get(id)).not.toBe('unreadable');
        expect(shown(live.get(id))).toEqual(shown(seen.get(id)));
      }
    }));

  test('uploads only chosen versions, each with a later time than the login that it replaces', () =>
    check(({ chosen, live, uploads }) => {
      for (const upload of uploads) {
        expect(chosen.map(({ login }) => [login.id, shown(login)])).toContainEqual([upload.id, shown(upload)]);
        const replaced = live.get(upload.id);
        if (typeof replaced === 'object')
          expect(upload['timePasswordChanged']).toBeGreaterThan(Number(replaced['timePasswordChanged']));
      }
    }));

  test('makes the password of each chosen login live, or reports the login as skipped', () =>
    check(({ chosen, live, uploads, skipped }) => {
      const saved = [...live.values(), ...uploads].map((record) => shown(record)?.slice(0, 2));
      for (const [newest] of Map.groupBy(chosen, ({ login }) => login.id).values())
        if (newest !== undefined && !skipped.includes(newest))
          expect(saved).toContainEqual([newest.login.username, newest.login.password]);
    }));

  test('removes what it has uploaded from the list', () =>
    check(({ versions, uploads, after }) => {
      const listed = listVersions(versions, after).map(({ login }) => [login.id, shown(login)]);
      for (const upload of uploads) expect(listed).not.toContainEqual([upload.id, shown(upload)]);
    }));
});

test('an upload has as many records as all limits allow', async () => {
  const anyLimits = fc.record({
    max_post_records: fc.integer({ min: 1, max: 8 }),
    max_post_bytes: fc.nat(200),
    max_request_bytes: fc.integer({ min: 2, max: 400 }),
    max_record_payload_bytes: fc.nat(60),
  });
  const anyRecords = fc.array(fc.record({ id: fc.string(), payload: fc.string({ maxLength: 40 }) }));
  const property = fc.property(anyRecords, anyLimits, (records, limits) => {
    const fits = (some: typeof records) =>
      some.length <= limits.max_post_records &&
      some.every(({ payload }) => Buffer.byteLength(payload) <= limits.max_record_payload_bytes) &&
      Buffer.byteLength(some.map(({ payload }) => payload).join('')) <= limits.max_post_bytes &&
      Buffer.byteLength(JSON.stringify(some)) <= limits.max_request_bytes;
    const { length } = firstUpload(records, limits);
    expect(fits(records.slice(0, length))).toBe(true);
    expect(fits(records.slice(0, length + 1))).toBe(length === records.length);
  });
  await fc.assert(property, { seed: SEED, numRuns: 2000 });
});

test.each([
  [undefined],
  [null],
  ['text'],
  [login('other')],
  [{ id: 'other', deleted: true }],
  [{ ...login('a'), password: 7 }],
  [{ ...login('a'), hostname: '' }],
  [{ ...login('a'), username: {} }],
])('the cleartext %j of record a is unreadable', (cleartext) =>
  expect(parsePasswordRecord('a', cleartext)).toBe('unreadable'),
);

test('a cleartext without an id belongs to its record', () => {
  expect(parsePasswordRecord('a', { deleted: true })).toBe('tombstone');
  expect(parsePasswordRecord('a', { ...login('a'), id: undefined })).toEqual(login('a'));
});

test.each([
  ['{"storageVersion":5,"engines":{"passwords":{"version":1}}}', true],
  ['{"storageVersion":5,"engines":{"passwords":{"version":1}},"declined":["passwords"]}', false],
  ['{"storageVersion":5,"engines":{"passwords":{"version":2}}}', false],
  ['{"storageVersion":6,"engines":{"passwords":{"version":1}}}', false],
  ['{"storageVersion":5,"engines":{"tabs":{"version":1}}}', false],
  ['{"storageVersion":5}', false],
  ['', false],
])('with the meta/global %s, passwords are synced: %s', (payload, expected) =>
  expect(syncsPasswords(payload, '')).toBe(expected),
);

test.each([
  ['an entry in meta/syncids', {}, {}, true],
  ['an engine that the account has declined', { declined: ['passwords'] }, {}, true],
  ['a newer engine in meta/global', { engines: { passwords: { version: 2 } } }, {}, false],
  ['a newer storage', { storageVersion: 6 }, {}, false],
  ['the meta/syncids of an earlier meta/global', {}, { globalSyncID: 'earlier' }, false],
  ['a newer meta/syncids', {}, { version: 2 }, false],
  ['a newer engine in meta/syncids', {}, { engines: { passwords: { version: 2, syncID: 'b' } } }, false],
  ['only other engines', {}, { engines: { tabs: { version: 1, syncID: 'b' } } }, false],
])('per-device choices decide whether passwords are synced: %s', (_name, global, syncIds, expected) => {
  const metaGlobal = { storageVersion: 5, syncID: 'a', engines: {}, ...global };
  const metaSyncIds = {
    version: 1,
    globalSyncID: 'a',
    engines: { passwords: { version: 1, syncID: 'b' } },
    ...syncIds,
  };
  expect(syncsPasswords(JSON.stringify(metaGlobal), JSON.stringify(metaSyncIds))).toBe(expected);
});

/** Random account changes, backups, snapshots and recoveries, checked against what users last did. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { makeRecordedBox } from '../../../../support/cli/recorded-box.ts';
import { SEED } from '../../../../support/seed.ts';

const STEPS = 20;
const TEST_MS = 120_000;
const step = fc.record({
  kind: fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom('signUp', 'password', 'address', 'signOut', 'delete', 'sync') },
    { weight: 2, arbitrary: fc.constantFrom('backUp', 'snapshot') },
    { weight: 1, arbitrary: fc.constantFrom('loseAndRestore', 'loseAndApply', 'loseAndSkip', 'restore') },
    { weight: 2, arbitrary: fc.constantFrom('goBackAndAccept', 'goBackAndRestore') },
  ),
  pick: fc.nat(99),
});

test.each([SEED, SEED + 1, SEED + 2])(
  'with seed %i, no start is refused in vain, and a recovery revives only what the operator has chosen',
  async (seed) => {
    const box = await makeRecordedBox();
    let counter = 1;
    await box.signUp(counter);
    let archives: { file: string; accounts: unknown }[] = [];
    const keep = (file: string | undefined) => file && archives.push({ file, accounts: box.accounts() });
    keep(await box.backUp());
    await box.run();
    let snapshots = [box.snapshot()];

    for (const { kind, pick } of await fc.sample(fc.noBias(step), { seed, numRuns: STEPS })) {
      counter += 1;
      const choose = <Item>(list: readonly Item[]) => list[pick % list.length] as Item;
      const accounts = box.accounts();
      const sessions = box.sessions();
      const user = Number.parseInt(String(choose(accounts)['uid']).slice(-8), 16);
      const archive = choose(archives);
      const expectNothingRevived = (expected: unknown = accounts) => {
        expect(box.accounts()).toEqual(expected);
        expect(sessions).toEqual(expect.arrayContaining(box.sessions()));
      };
      const recover = (...parameters: string[]) => box.restore(...parameters).then(() => expectNothingRevived());
      const goBack = async (...parameters: string[]) => {
        choose(snapshots)();
        await box.checkStart().then(
          () => expectNothingRevived(),
          () => recover(box.backups, ...parameters),
        );
      };
      const actions = {
        signUp: () => box.signUp(counter),
        password: () => box.changePassword(user).then(() => box.signIn(user)),
        address: () => box.changeAddress(user, `moved${counter}@example.org`),
        signOut: () => box.signOut(choose(sessions)),
        delete: () => accounts.length > 1 && box.deleteAccount(user),
        sync: () => box.write(user, 'passwords', 'bank', String(pick)),
        backUp: async () => keep(await box.backUp()),
        snapshot: () => snapshots.push(box.snapshot()),
        loseAndRestore: () => recover(box.backups),
        loseAndApply: () => recover(archive.file, '--apply-changes'),
        loseAndSkip: async () => {
          await box.restore(archive.file);
          expectNothingRevived(archive.accounts);
          // The other archives and snapshots may hold what the operator has undone.
          archives = [archive];
          keep(await box.run());
          snapshots = [box.snapshot()];
        },
        goBackAndAccept: () => goBack('--accept'),
        goBackAndRestore: () => goBack(),
        restore: () => recover(box.backups),
      };
      if (kind.startsWith('lose')) box.lose();
      await actions[kind]();
      keep(await box.run());
    }
  },
  TEST_MS,
);

/**
 * MySQL scenario `restore`: puts back an older copy of the accounts while the services are stopped, deletes all
 * credentials and replays the dbwriters' journal. Nothing that was revoked since the copy may work again.
 */

import { openJournal } from '../../../app/storage/journal/journal.ts';
import { replayEntry } from '../../../app/storage/journal/replay.ts';
import { ACCOUNTS_HOST } from '../../rigs/cassandra/plan.ts';
import { expectZero, resultFromFindings, type Scenario } from '../scenario.ts';
import { msUntil } from '../scenarios/lag.ts';
import { changeAfterBackup, checkAccounts, createAccountSet } from '../scenarios/restore.ts';
import { regionClient } from '../services/client.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock } from '../workload/testbed.ts';
import type { MysqlEnvironment } from './environment.ts';

const RESTORE = [
  ...['sessions', 'oneTimeTokens', 'devices', 'deviceCommands', 'mails', 'accounts'].map(
    (table) => `delete from ${table}`,
  ),
  'insert into accounts select * from backup',
  'drop table backup',
];

export const restore: Scenario<MysqlEnvironment> = {
  name: 'restore',
  maxRatio: 0,
  run: async ({ environment, runName }) => {
    const { pair, regions } = environment;
    const { writer } = pair.roles();
    const services = await environment.services();
    const store = await environment.store(writer);
    const generationOf = async (email: string) => (await store.accountByEmail(email, 'unconfirmed'))?.generation ?? 0;
    const sets = await Promise.all(
      regions.map((region) => createAccountSet(services, regionClient(services, region), `${runName}-${region}`)),
    );
    const backupAt = Date.now();
    await pair.query(writer, 'create table backup as select * from accounts');
    for (const set of sets) await changeAfterBackup(set);
    const highestGeneration = Math.max(...(await Promise.all(sets.map(({ changed }) => generationOf(changed.email)))));
    const readJournal = async () => {
      const entries = [];
      for await (const entry of openJournal(services.journal).read(backupAt))
        if (entry.at >= backupAt) entries.push(entry);
      return entries;
    };
    const hasLastChange = async () =>
      (await readJournal()).some((entry) => 'uid' in entry && entry.uid === sets.at(-1)?.verified.uid);
    await msUntil(hasLastChange, { ...realClock, sleep: () => realClock.sleep(250) });

    await Promise.all(regions.map(services.kill));
    for (const statement of RESTORE) await pair.query(writer, statement);
    const entries = await readJournal();
    for (const entry of entries)
      await retryStoreCall(() => replayEntry(entry, { store, accountsHost: ACCOUNTS_HOST, now: Date.now }));
    await pair.catchUp();
    await services.startMissing();

    const checks = await Promise.all(
      sets.map((set) => checkAccounts(set, { services, highestGeneration, generationOf })),
    );
    const findings = Object.keys(checks[0] ?? {}).map((what) =>
      expectZero(what, checks.filter((passed) => !passed[what]).length),
    );
    const tried = `the accounts restored from a copy, ${entries.length} journal entries replayed, and both regions checked`;
    return { tried, ...resultFromFindings(findings), details: {} };
  },
};

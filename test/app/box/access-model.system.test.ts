/** Random operator commands, restarts and restores on a real box with `--accounts`, checked against a model of access. */

import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { usersCommand } from '../../../app/cli/assignments/commands.ts';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../support/accounts-stand-in.ts';
import { command } from '../../support/cli/backups.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { SEED } from '../../support/seed.ts';
import { keyIdAt, requestStorageToken, uploadTab } from '../../support/sync-requests.ts';
import { tempDir } from '../../support/temp-dir.ts';

const ROUNDS = 8;
const STEPS_PER_HALF_ROUND = 8;
const SCOPES = { '': SYNC_SCOPE, ':thunderbird': THUNDERBIRD_SYNC_SCOPE };
type Suffix = keyof typeof SCOPES;
const SUFFIXES = Object.keys(SCOPES) as Suffix[];
const LOSSES = { nothing: [], accounts: ['accounts.sqlite*'], list: ['secrets/allowed-*'], everything: ['*'] };

/** What a backup holds. */
interface Stored {
  list: string[];
  retired: string[];
  /** The users that have had a token, as uid and suffix. */
  users: string[];
  /** The backups that the folder is at least as new as. */
  backups: string[];
}

const step = fc.record({
  kind: fc.constantFrom('allow', 'allow', 'disallow', 'disallow', 'retire', 'sync', 'sync', 'sync', 'new key'),
  account: fc.nat(2),
  suffix: fc.constantFrom(...SUFFIXES),
  withHost: fc.boolean(),
  inCapitals: fc.boolean(),
});
const steps = fc.array(step, { minLength: STEPS_PER_HALF_ROUND, maxLength: STEPS_PER_HALF_ROUND });
const round = fc.record({ before: steps, after: steps, backup: fc.nat(3), isOpen: fc.boolean() });
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

const parent = tempDir(memoryTmpdir());
const dataFolder = join(parent, 'data');
const backups = new Map<string, Stored>();
const keyTimes = new Map<string, number>();
let stored: Stored = { list: [], retired: [], users: [], backups: [] };
let isOpen = false;
let accounts: AccountsStandIn;
let box: TestBox;
/** Retirement is permanent, so each round brings a new account. */
let newestAccount = 2;

beforeAll(async () => {
  accounts = await startAccountsStandIn();
});
afterAll(async () => {
  await box?.stop();
  accounts.stop();
});

const uidOf = (account: number) => `a${String(account).padStart(31, '0')}`;
const mayGetToken = (uid: string) => !stored.retired.includes(uid) && (isOpen || stored.list.includes(uid));
const hasSynced = (uid: string) => stored.users.some((user) => user.startsWith(uid));
const runUsers = (...words: string[]) =>
  runInProcess([usersCommand()], ['users', ...words, '--data', dataFolder, '--json']);

async function start(): Promise<void> {
  const parameters = ['--accounts', accounts.url, '--storage-port', '0', ...(isOpen ? ['--sign-up', 'open'] : [])];
  box = await startBox({ dataFolder, parameters });
}

/** Asks for a token, and uploads with it. Every other account has tokens without a generation. */
async function sync(uid: string, suffix: Suffix): Promise<void> {
  const keyTime = keyTimes.get(uid) ?? 1_700_000_000_000;
  const generation = Number(uid.at(-1)) % 2 === 0 ? keyTime : undefined;
  const accessToken = await accounts.sign(uid, { scope: SCOPES[suffix], 'fxa-generation': generation });
  const { status, body: token } = await requestStorageToken(box.tokensUrl, accessToken, keyIdAt(keyTime));
  expect({ uid, suffix, status }).toEqual({ uid, suffix, status: mayGetToken(uid) ? 200 : 401 });
  if (status !== 200) return;
  expect(await uploadTab(token, 'a', 'a tab')).toBe(200);
  if (!stored.users.includes(uid + suffix)) stored.users.push(uid + suffix);
}

async function perform({ kind, account, suffix, withHost, inCapitals }: Step): Promise<void> {
  const uid = uidOf(newestAccount - account);
  if (kind === 'new key') keyTimes.set(uid, (keyTimes.get(uid) ?? 1_700_000_000_000) + 1000);
  if (kind === 'sync' || kind === 'new key') return sync(uid, suffix);
  const name = `${uid}${suffix}${withHost ? `@${new URL(accounts.url).host}` : ''}`;
  const { code, stdout } = await runUsers(kind, inCapitals ? ` ${name.toUpperCase()} ` : name);
  const succeeds = { allow: true, disallow: stored.list.includes(uid), retire: hasSynced(uid) }[kind];
  expect({ kind, name, code }).toEqual({ kind, name, code: succeeds ? 0 : 1 });
  if (!succeeds) return;
  if (kind === 'retire') return void stored.retired.push(uid);
  stored.list = [...stored.list.filter((other) => other !== uid), ...(kind === 'allow' ? [uid] : [])];
  expect(JSON.parse(stdout).admitted).toBe(mayGetToken(uid));
}

async function compare(): Promise<void> {
  // An admitted account is asked only with the scopes that it has used, so that some accounts have just one user.
  for (let account = 0; account <= newestAccount; account += 1)
    for (const suffix of SUFFIXES)
      if (!mayGetToken(uidOf(account)) || stored.users.includes(uidOf(account) + suffix))
        await sync(uidOf(account), suffix);
  const expected = [...stored.users, ...stored.list.filter((uid) => !hasSynced(uid))].map((name) => {
    const uid = name.slice(0, 32);
    const state = stored.retired.includes(uid) ? 'retired' : hasSynced(uid) ? 'active' : 'never synced';
    const user = `${name}@${new URL(accounts.url).host}`;
    return { user, state, allowed: stored.list.includes(uid), admitted: mayGetToken(uid) };
  });
  const byName = (a: { user: string }, b: { user: string }) => a.user.localeCompare(b.user);
  const { users } = JSON.parse((await runUsers('list')).stdout);
  expect(users.toSorted(byName)).toMatchObject(expected.toSorted(byName));
}

async function restore(file: string, loss: keyof typeof LOSSES): Promise<void> {
  for (const name of globSync(LOSSES[loss], { cwd: dataFolder })) rmSync(join(dataFolder, name), { recursive: true });
  const { stdout } = await command('restore', file, '--data', dataFolder);
  const backup = structuredClone(backups.get(file)) as Stored;
  const isNewer = stored.backups.includes(file) && loss !== 'everything';
  const keepsList = isNewer && loss !== 'list';
  const keepsUsers = isNewer && loss !== 'accounts';
  stored = { ...(keepsUsers ? stored : backup), list: keepsList ? stored.list : backup.list };
  expect([/list went back/.test(stdout), /no longer retired/.test(stdout)]).toEqual([!keepsList, !keepsUsers]);
}

test(`the token server and the users commands agree with the model, with seed ${SEED}`, async () => {
  const losses = Object.keys(LOSSES) as (keyof typeof LOSSES)[];
  const performAll = async (all: readonly Step[]) => {
    for (const next of all) await perform(next).then(compare);
  };
  await start();
  const rounds = await fc.sample(round, { numRuns: ROUNDS, seed: SEED });
  for (const [index, { before, after, backup, ...policy }] of rounds.entries()) {
    await performAll(before);
    const file = join(parent, `${index}.tar.gz`);
    await command('backup', file, '--data', dataFolder);
    stored.backups.push(file);
    backups.set(file, structuredClone(stored));
    await performAll(after);
    await box.stop({ keepData: true });
    // One round in five only restarts. Most restores use the latest backup.
    const loss = losses[index % (losses.length + 1)];
    if (loss !== undefined) await restore([...backups.keys()].at(backup === 3 ? 0 : -1) ?? '', loss);
    ({ isOpen } = policy);
    await start();
    await compare();
    newestAccount += 1;
  }
}, 600_000);

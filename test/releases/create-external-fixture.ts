/** Creates a release's fixture of a box that runs with `--accounts`: its data folder, a backup, and its users. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { startBox } from '../../tools/rigs/box.ts';
import { startAccountsStandIn } from '../support/accounts-stand-in.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { requestStorageToken, uploadTab } from '../support/sync-requests.ts';

/** The port is part of the users' names. It is below the ephemeral range, so it should be free. */
export const ACCOUNTS_PORT = 29_300;
const YEAR_2100_SECONDS = 4_102_444_800;

/** An entry of `expected.json`. Its record `tabs/a` has its name as the payload. */
export interface ExternalFixtureUser {
  readonly name: string;
  readonly accountUid: string;
  /** Signed with the key in the folder's `accounts-keys.json`. */
  readonly accessToken: string;
  readonly syncUid: number;
}

export async function createExternalFixture(target: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  mkdirSync(target);
  const parent = await mkdtemp(join(tmpdir(), 'picl-idp-kept-'));
  cleanup.defer(() => rm(parent, { recursive: true }));
  const accounts = cleanup.adopt(await startAccountsStandIn(ACCOUNTS_PORT), ({ stop }) => void stop());
  const box = await startBox({ dataFolder: join(parent, 'data'), parameters: ['--accounts', accounts.url] });
  const run = async (...parameters: string[]) => {
    const { code, stderr } = await piclIdp([...parameters, '--data', box.dataFolder]);
    if (code !== 0) throw new Error(`${parameters.join(' ')} failed: ${stderr}`);
  };
  const users: ExternalFixtureUser[] = [];
  const addUser = async (name: string, accountUid: string, scope: string = SYNC_SCOPE) => {
    await run('users', 'allow', accountUid);
    const accessToken = await accounts.sign(accountUid, { scope, exp: YEAR_2100_SECONDS });
    const { body: token } = await requestStorageToken(box.tokensUrl, accessToken);
    if ((await uploadTab(token, 'a', name)) !== 200) throw new Error(`the upload of ${name} failed`);
    users.push({ name, accountUid, accessToken, syncUid: token.uid });
  };
  try {
    await addUser('allowed', 'a'.repeat(32));
    await addUser('allowed with Thunderbird', 'a'.repeat(32), THUNDERBIRD_SYNC_SCOPE);
    await addUser('disallowed', 'b'.repeat(32));
    await run('users', 'disallow', 'b'.repeat(32));
    await addUser('retired', 'c'.repeat(32));
    await run('users', 'retire', `${'c'.repeat(32)}@127.0.0.1:${ACCOUNTS_PORT}`);
    await run('users', 'allow', 'd'.repeat(32));
    await run('backup', join(target, 'backup.tar.gz'));
  } finally {
    await box.stop({ keepData: true });
  }
  const options = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--exclude=data/logs'];
  execFileSync('tar', [...options, '-C', parent, '-czf', join(target, 'data.tar.gz'), 'data']);
  writeFileSync(join(target, 'expected.json'), `${JSON.stringify(users, null, 2)}\n`);
}

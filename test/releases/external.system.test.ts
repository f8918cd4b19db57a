/** Tests that the current box opens each release's data and backup of a box with `--accounts`. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { startBox } from '../../tools/rigs/box.ts';
import { startAccountsStandIn } from '../support/accounts-stand-in.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { downloadTab, requestStorageToken } from '../support/sync-requests.ts';
import { tempDir } from '../support/temp-dir.ts';
import { ACCOUNTS_PORT, type ExternalFixtureUser } from './create-external-fixture.ts';
import { fileOf, releasesWith, unpack } from './released.ts';

describe.each(releasesWith('external'))('the box of %s with external accounts', (release) => {
  const users: ExternalFixtureUser[] = JSON.parse(readFileSync(fileOf(release, 'external/expected.json'), 'utf8'));

  test.each(['data', 'backup'])(
    'admits the same users to their records, from its %s',
    async (source) => {
      await using cleanup = new AsyncDisposableStack();
      const parent = tempDir();
      const dataFolder = join(parent, 'data');
      const accounts = cleanup.adopt(await startAccountsStandIn(ACCOUNTS_PORT), ({ stop }) => void stop());
      if (source === 'data') {
        unpack(fileOf(release, 'external/data.tar.gz'), parent);
        // The recorded access tokens need the folder's stored keys.
        accounts.state.failure = { status: 503, body: '' };
      } else await piclIdp(['restore', fileOf(release, 'external/backup.tar.gz'), '--data', dataFolder]);
      const box = await startBox({ dataFolder, parameters: ['--accounts', accounts.url, '--storage-port', '0'] });
      cleanup.defer(async () => void (await box.stop()));

      const results = [];
      for (const { accountUid, accessToken, syncUid } of users) {
        const { scope } = JSON.parse(Buffer.from(accessToken.split('.')[1] ?? '', 'base64url').toString());
        const bearer = source === 'data' ? accessToken : await accounts.sign(accountUid, { scope });
        const { status, body: token } = await requestStorageToken(box.tokensUrl, bearer);
        results.push(status === 200 ? [token.uid === syncUid, await downloadTab(token, 'a')] : token.status);
      }
      expect(results).toEqual([
        [true, 'allowed'],
        [true, 'allowed with Thunderbird'],
        'new-users-disabled',
        'invalid-generation',
      ]);
      expect(JSON.parse((await piclIdp(['users', 'list', '--json', '--data', dataFolder])).stdout).users).toMatchObject(
        [
          { state: 'active', allowed: true, admitted: true },
          { state: 'active', allowed: true, admitted: true },
          { state: 'active', allowed: false, admitted: false },
          { state: 'retired', allowed: true, admitted: false },
          { state: 'never synced', allowed: true, admitted: true },
        ],
      );
    },
    120_000,
  );
});

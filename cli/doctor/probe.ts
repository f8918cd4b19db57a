/** `picl-idp doctor` check that each region's probe has an account. Without one, the probe reports no failure. */

import { checkedFetch } from '../../app/probe/checks/requests.ts';
import { clientOf } from '../../app/probe/checks/tokens.ts';
import { probeSecretSchema } from '../../app/probe/config.ts';
import { accountsUrl, tokensUrl } from '../../lib/model/names.ts';
import { hasProbe, servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { probeSecretOf } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore, type SecretStore } from '../aws/secrets/secret-store.ts';
import { ownNodesOf } from '../probe/init.ts';
import { regionalDispatcher } from '../smoke-test/access.ts';
import { type Check, checkEach, fault, ok, type Result } from './finding.ts';

export const probeCheck: Check = {
  name: 'probe',
  async run({ environment }) {
    if (!hasProbe(environment)) return [];
    using cleanup = new DisposableStack();
    const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
    const subject = (region: string) => `probe ${region}`;
    return await checkEach(
      servingRegions(environment).map(({ name }) => name),
      {
        subject,
        find: async (region) => ({ subject: subject(region), ...(await checkAccount(environment, region, store)) }),
      },
    );
  },
};

async function checkAccount(environment: Environment, region: string, store: SecretStore): Promise<Result> {
  // The region's own replica is what its probe reads.
  const secret = { ...probeSecretOf(environment, region), region };
  if ((await store.stateOf(secret))?.currentVersion === undefined) return ok('not deployed yet');
  const { account } = await store.read(secret, probeSecretSchema);
  const remedy = `npx picl-idp probe init ${environment.name} --region ${region}`;
  if (account === undefined) return fault('the probe has no account, so it reports no failure', remedy);
  if (!(await accountExists(environment, region, account.uid)))
    return fault(`the account ${account.email} was deleted or replaced, as by a restore`, remedy);
  const unknownNodes = ownNodesOf(environment).filter((url) => !account.storageUrls.includes(url));
  if (unknownNodes.length > 0) return fault(`the probe would not sync with ${unknownNodes.join(' or ')}`, remedy);
  return ok(`it signs in as ${account.email}`);
}

async function accountExists(environment: Environment, region: string, uid: string): Promise<boolean> {
  await using cleanup = new AsyncDisposableStack();
  const fetch = checkedFetch(cleanup.adopt(regionalDispatcher(environment, region), (agent) => agent.destroy()));
  const client = clientOf({ accountsUrl: accountsUrl(environment), tokensUrl: tokensUrl(environment), fetch });
  return (await client.accountStatus(uid)).exists;
}

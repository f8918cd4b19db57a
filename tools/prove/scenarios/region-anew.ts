/**
 * Scenario `region.anew`: a region loses all its volumes, is removed from the cluster, and is rebuilt with the same
 * addresses.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import { expectZero, resultFromFindings, type Scenario } from '../scenario.ts';
import { clientIn, observeRequest, retryAccountRequest, retryRequest } from '../services/client.ts';
import { PASSWORD } from '../services/fixtures.ts';
import { createUnreadAccounts } from './topology-change.ts';

export const regionRebuild: Scenario = {
  name: 'region.anew',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName } = context;
    const { ring } = environment;
    const [survivor, region] = environment.regions;
    const lost = ring.nodes.filter(({ dataCentre }) => dataCentre === region);
    const services = await environment.services();
    const replicasOn = await createUnreadAccounts(context);
    await Promise.all([services.kill(region), ...lost.map(ring.erase)]);
    await untilUnreachable(lost, { by: ring.nodes.filter((node) => !lost.includes(node)) });
    await environment.fence('fence');
    const removed = await runOperatorCommand(context, `ring remove --region ${region} --yes`);
    const account = { email: `${runName}@example.org`, password: PASSWORD, preVerified: true };
    const signUp = await observeRequest(() => retryAccountRequest(clientIn(services, survivor), account));
    const added = await runOperatorCommand(context, 'ring add --yes');
    const replicas = await replicasOn(lost);
    await environment.fence('unfence');
    await services.startMissing();
    const signIn = await observeRequest(() => retryRequest(() => clientIn(services, region).login(account)));
    const findings = [
      replicas,
      expectZero('failed sign-ups in the surviving region', Number(signUp.ending !== 'served')),
      expectZero('failed sign-ins to that account in the rebuilt region', Number(signIn.ending !== 'served')),
    ];
    return {
      tried: `${region} erased, removed in ${removed} s, and rebuilt in ${added} s`,
      ...resultFromFindings(findings),
      details: { removed, added },
    };
  },
};

/**
 * Fault-injection scenario `region.anew`: a region loses all its Cassandra volumes. It is fenced (declared lost),
 * removed from the cluster, and rebuilt with the same IP addresses.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import { expectZero, resultFromFindings, type Scenario } from '../scenario.ts';
import { clientIn, observeRequest, retryAccountRequest, retryRequest } from '../services/client.ts';
import { PASSWORD } from '../services/fixtures.ts';
import { createUnreadAccounts } from './topology-change.ts';

export const regionRebuild: Scenario = {
  name: 'region.anew',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName } = context;
    const { cluster } = environment;
    const [survivor, region] = environment.regions;
    const lost = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
    const services = await environment.services();
    const replicasOn = await createUnreadAccounts(context);
    await Promise.all([services.kill(region), ...lost.map(cluster.erase)]);
    await untilUnreachable(lost, { by: cluster.nodes.filter((node) => !lost.includes(node)) });
    await environment.runRegionCommand('fence');
    const removed = await runOperatorCommand(context, `ring remove --region ${region} --yes`);
    const account = { email: `${runName}@example.org`, password: PASSWORD, preVerified: true };
    const signUp = await observeRequest(() => retryAccountRequest(clientIn(services, survivor), account));
    const added = await runOperatorCommand(context, 'ring add --yes');
    const replicas = await replicasOn(lost);
    await environment.runRegionCommand('unfence');
    await services.startMissing();
    const signIn = await observeRequest(() => retryRequest(() => clientIn(services, region).login(account)));
    const findings = [
      replicas,
      expectZero('failed sign-ups in the surviving region', Number(signUp.outcome !== 'served')),
      expectZero('failed sign-ins to that account in the rebuilt region', Number(signIn.outcome !== 'served')),
    ];
    return {
      tried: `${region} erased, removed in ${removed} s, and rebuilt in ${added} s`,
      ...resultFromFindings(findings),
      details: { removed, added },
    };
  },
};

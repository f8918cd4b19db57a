/**
 * Fault-injection scenario `region.anew`: a region loses all its Cassandra volumes. It is fenced (declared lost),
 * removed from the cluster, and rebuilt with the same IP addresses.
 */

import { waitUntilSeenDown } from '../../rigs/cassandra/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import { expectZero, resultFromFindings, type Scenario } from '../scenario.ts';
import { observeRequest, regionClient, retryRequest, signUpWithRetries } from '../services/client.ts';
import { PASSWORD } from '../services/fixtures.ts';
import { createUnreadAccounts } from './topology-change.ts';

export const regionRebuild: Scenario = {
  name: 'region.anew',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName } = context;
    const { cluster } = environment;
    const [survivor, lostRegion] = environment.regions;
    const lostNodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === lostRegion);
    const services = await environment.services();
    const checkReplicas = await createUnreadAccounts(context);
    await Promise.all([services.kill(lostRegion), ...lostNodes.map(cluster.erase)]);
    await waitUntilSeenDown(lostNodes, { by: cluster.nodes.filter((node) => !lostNodes.includes(node)) });
    await environment.runRegionCommand('fence');
    const removeSeconds = await runOperatorCommand(context, `ring remove --region ${lostRegion} --yes`);
    const account = { email: `${runName}@example.org`, password: PASSWORD, preVerified: true };
    const signUp = await observeRequest(() => signUpWithRetries(regionClient(services, survivor), account));
    const addSeconds = await runOperatorCommand(context, 'ring add --yes');
    const replicaFinding = await checkReplicas(lostNodes);
    await environment.runRegionCommand('unfence');
    await services.startMissing();
    const signIn = await observeRequest(() => retryRequest(() => regionClient(services, lostRegion).login(account)));
    const findings = [
      replicaFinding,
      expectZero('failed sign-ups in the surviving region', Number(signUp.outcome !== 'served')),
      expectZero('failed sign-ins to that account in the rebuilt region', Number(signIn.outcome !== 'served')),
    ];
    return {
      tried: `${lostRegion} erased, removed in ${removeSeconds} s, and rebuilt in ${addSeconds} s`,
      ...resultFromFindings(findings),
      details: { removed: removeSeconds, added: addSeconds },
    };
  },
};

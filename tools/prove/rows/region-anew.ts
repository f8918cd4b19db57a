/**
 * Scenario `region.anew`: a region loses all its volumes, is removed from the cluster, and is rebuilt with the same
 * addresses.
 */

import { operate } from '../environment/commands.ts';
import { brokenOf, none, type ProofRow } from '../proof-row.ts';
import { untilUnreachable } from '../ring/management.ts';
import { answerTo, clientIn, retryAccountRequest, retryRequest } from '../services/client.ts';
import { PASSWORD } from '../services/material.ts';
import { restingAccounts } from './moving-rows.ts';

export const regionAnew: ProofRow = {
  name: 'region.anew',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { environment, runName } = context;
    const { ring } = environment;
    const [stays, region] = environment.regions;
    const lost = ring.nodes.filter(({ dataCentre }) => dataCentre === region);
    const services = await environment.services();
    const replicasOn = await restingAccounts(context);
    await Promise.all([services.kill(region), ...lost.map(ring.erase)]);
    await untilUnreachable(lost, { by: ring.nodes.filter((node) => !lost.includes(node)) });
    await environment.fence('fence');
    const removed = await operate(context, `ring remove --region ${region} --yes`);
    const account = { email: `${runName}@example.org`, password: PASSWORD, preVerified: true };
    const alone = await answerTo(() => retryAccountRequest(clientIn(services, stays), account));
    const added = await operate(context, 'ring add --yes');
    const replicas = await replicasOn(lost);
    await environment.fence('unfence');
    await services.startMissing();
    const there = await answerTo(() => retryRequest(() => clientIn(services, region).login(account)));
    const findings = [
      replicas,
      none('failed sign-ups in the surviving region', Number(alone.ending !== 'served')),
      none('failed sign-ins to that account in the rebuilt region', Number(there.ending !== 'served')),
    ];
    return {
      tried: `${region} erased, removed in ${removed} s, and rebuilt in ${added} s`,
      ...brokenOf(findings),
      details: { removed, added },
    };
  },
};

/** Plans the commands that MySQL and a change of store need, for `npm run review`. */

import { isDeepStrictEqual } from 'node:util';
import { resourcesOf } from '../assembly.ts';
import { type BeforeAfter, pairResources } from '../guard/before-after.ts';
import { storeChange } from '../guard/store-change.ts';
import { AURORA_CLUSTER, hasAurora, storeInUse } from '../topology/stores.ts';
import { imagesIn } from './images.ts';
import type { DeployStep } from './recorded-images.ts';

/** The steps that precede the deploy of the services. */
export function storeStepsBefore(name: string, stackSets: BeforeAfter, bakesImages: boolean): readonly DeployStep[] {
  const { before, after } = stackSets;
  if (!hasAurora(before) || !hasAurora(after)) return [];
  const steps: DeployStep[] = [];
  // A release's record lists only Cassandra migrations. The command does nothing if none is pending.
  if (storeInUse(before) === 'mysql' && (bakesImages || !isDeepStrictEqual(imagesIn(before), imagesIn(after))))
    steps.push({ commands: [`npx picl-idp cluster migrate ${name} --store mysql`] });
  if (resourcesOf(after, AURORA_CLUSTER).length > resourcesOf(before, AURORA_CLUSTER).length)
    steps.push({
      commands: [`npx cdk deploy '${name}-*-secrets'`, `npx picl-idp keys renew ${name} --passwords --store mysql`],
      afterwards: "the MySQL logins now trust the new region's RDS certificates",
    });
  for (const { old, now, stack } of pairResources(stackSets, AURORA_CLUSTER))
    if (old['EngineVersion'] !== now['EngineVersion'] && now['MasterUsername'] === undefined)
      steps.push({
        commands: [`npx cdk deploy --exclusively ${stack.name}`],
        afterwards: 'RDS must upgrade the replica first, so this needs the writer in the primary region',
      });
  const change = storeChange(stackSets);
  if (change === undefined) return steps;
  return [
    ...steps,
    {
      commands: [],
      afterwards: `the accounts move from ${change.from} to ${change.to}: read docs/aurora.md, and forward a port to Cassandra`,
    },
    {
      commands: [`${moveCommand(name, change)} --no-open`],
      afterwards: 'the copy is verified; logins and other writes get 503 until the second store move below',
    },
  ];
}

/** The steps that follow the deploy of the services. */
export function storeStepsAfter(name: string, stackSets: BeforeAfter): readonly DeployStep[] {
  if (!hasAurora(stackSets.before) && hasAurora(stackSets.after))
    return [
      {
        commands: [`npx picl-idp cluster init ${name} --store mysql`],
        afterwards: 'MySQL has its schema and users now',
      },
    ];
  const change = storeChange(stackSets);
  if (change === undefined) return [];
  return [
    { commands: [], afterwards: 'the deploy has replaced the dbwriters, so forward the port again' },
    {
      commands: [moveCommand(name, change)],
      afterwards: `${change.to} accepts writes now, and the way back is another move`,
    },
  ];
}

function moveCommand(name: string, { from, to }: Record<'from' | 'to', string>): string {
  return `npx picl-idp store move --from env:${name}/${from} --to env:${name}/${to} --contact 127.0.0.1:9042`;
}

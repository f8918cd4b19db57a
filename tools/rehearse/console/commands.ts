/** Executes the subcommands of `npm run rehearse` inside the running rehearsal (the local emulation of AWS). */

import type { AssembledStack } from '../../../cli/assembly.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { LoggedCall } from '../aws/call-log.ts';
import { INTER_REGION_DELAY_MS } from '../network/network.ts';
import type { Rehearsal } from '../rehearsal.ts';
import { signUp } from '../sign-up.ts';
import type { Machine, TargetHealth } from '../world.ts';
import { checkFlows } from './flows.ts';
import type { InstanceStatus, Status } from './protocol.ts';
import type { Commands } from './server.ts';

interface CommandsDeps {
  readonly rehearsal: Rehearsal;
  readonly environment: Environment;
  /** The rehearsal's image directories by SSM parameter name. A deploy adds entries. */
  readonly images: Map<string, string>;
  readonly stacksIn: (assembly: string) => readonly AssembledStack[];
  /** Returns the startup progress. */
  readonly progress: () => Pick<Status, 'isReady' | 'step'>;
}

export function createCommands({ rehearsal, environment, images, stacksIn, progress }: CommandsDeps): Commands {
  const { network, machines, balancers, names, aws, operator, stacks } = rehearsal;
  // The injected network faults: a cut link between the regions, its latency, and the disconnected regions and
  // zones.
  const state = { isCut: false, delayMs: INTER_REGION_DELAY_MS, lost: new Set<string>() };
  return async (request, say) => {
    switch (request.command) {
      case 'status':
        return {
          environment: environment.name,
          ...progress(),
          machines: machines.running.map((machine) => statusOf(machine, balancers.health())),
          isCut: state.isCut,
          delayMs: state.delayMs,
          lost: [...state.lost],
          refused: aws.refused.map(callText),
          operatorEnvironment: operator.environment,
        } satisfies Status;
      case 'flows':
        return checkFlows(rehearsal);
      case 'kill':
      case 'stop':
      case 'start':
        return machines[request.command](request.machine);
      case 'cut':
        state.isCut = true;
        return network.cut();
      case 'backup':
        return machines.backUp();
      case 'heal':
        for (const place of state.lost) {
          await network.bringBack(place);
          names.bringBack(place);
        }
        state.lost.clear();
        state.isCut = false;
        return network.heal();
      case 'delay':
        state.delayMs = request.milliseconds;
        return network.delay(request.milliseconds);
      case 'lose':
        await network.lose(request.place);
        names.lose(request.place);
        state.lost.add(request.place);
        return undefined;
      case 'near':
        return names.near(request.region);
      case 'sign-up':
        names.near(request.region);
        return signUp({ environment, operator }, say);
      case 'deploy':
        if (!progress().isReady) throw new Error('the rehearsal is still starting: deploy when it is ready');
        for (const [parameter, folder] of Object.entries(request.images)) images.set(parameter, folder);
        return stacks.deploy(
          stacksIn(request.assembly).filter(({ region }) => region === (request.region ?? region)),
          say,
        );
    }
  };
}

function callText({ caller, service, operation, refusal }: LoggedCall): string {
  return `${caller}: ${service}:${operation}, ${refusal}`;
}

function statusOf(machine: Machine, health: readonly TargetHealth[]): InstanceStatus {
  const { name, region, zone, role, instanceId, links, pid } = machine;
  const ids = [instanceId, ...links.map(({ address }) => address)];
  const states = health.filter(({ targetId }) => ids.includes(targetId)).map(({ state }) => state);
  const worst = (['unhealthy', 'initial', 'healthy'] as const).find((one) => states.includes(one));
  return { name, instanceId, region, zone, role, address: links[0]?.address ?? '', health: worst, pid };
}

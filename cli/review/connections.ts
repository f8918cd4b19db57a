/**
 * Builds the "Network access" section of `npm run review`: the connections that a change allows or no longer allows.
 */

import { endName, type Flow } from '../topology/flows.ts';
import type { ReviewedEnvironment } from './environments.ts';

export interface ConnectionChange {
  readonly change: 'added' | 'removed';
  readonly from: string;
  readonly to: string;
  readonly port: string;
  /** The description of the security group rule. */
  readonly why: string;
  /** For example `loadtest: us-east-1, us-west-2 to us-east-1`. */
  readonly where: string;
}

interface Connection extends Omit<ConnectionChange, 'where' | 'change'> {
  readonly environment: string;
  /** A region, or `SOURCE to DESTINATION` for a cross-region connection. */
  readonly place: string;
}

export function connectionChanges(environments: readonly ReviewedEnvironment[]): readonly ConnectionChange[] {
  return environments.flatMap(({ name, topologies }) => {
    if (topologies === undefined) return [];
    const [before, after] = [topologies.before, topologies.after].map(({ flows }) =>
      flows.map((flow) => connectionOf(flow, name)),
    );
    return [
      ...diffConnections(before ?? [], after ?? [], 'removed'),
      ...diffConnections(after ?? [], before ?? [], 'added'),
    ];
  });
}

function connectionOf({ from, to, fromPort, toPort, rules }: Flow, environment: string): Connection {
  const [sourceRegion, targetRegion] = [from, to].map((end) =>
    typeof end === 'string' ? undefined : end.stack.region,
  );
  const sender = rules.find(({ way }) => way === 'out') ?? rules[0];
  return {
    environment,
    from: endName(from),
    to: endName(to),
    port: fromPort === toPort ? String(fromPort) : `${fromPort}-${toPort}`,
    why: sender?.why ?? '',
    place:
      sourceRegion === undefined || targetRegion === undefined || sourceRegion === targetRegion
        ? (sourceRegion ?? targetRegion ?? '')
        : `${sourceRegion} to ${targetRegion}`,
  };
}

/**
 * Returns the connections that are missing from `others`, merged across regions. Rule descriptions are not compared.
 */
function diffConnections(
  connections: readonly Connection[],
  others: readonly Connection[],
  change: ConnectionChange['change'],
): readonly ConnectionChange[] {
  const pair = ({ from, to, port }: Connection) => [from, to, port].join('\0');
  const key = (one: Connection) => [pair(one), one.place].join('\0');
  const known = new Set(others.map(key));
  const found = connections.filter((one) => !known.has(key(one)));
  return [...Map.groupBy(found, pair).values()].flatMap((own) => {
    const [first] = own;
    if (first === undefined) return [];
    const { environment, place: _, ...rest } = first;
    return [{ change, ...rest, where: `${environment}: ${[...new Set(own.map(({ place }) => place))].join(', ')}` }];
  });
}

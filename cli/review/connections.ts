/**
 * Builds the "Network access" section of `picl-idp review`: the connections that a change allows or no longer allows.
 */

import { endpointName, type Flow } from '../topology/flows.ts';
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
  readonly regions: string;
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
  const [sourceRegion, targetRegion] = [from, to].map((endpoint) =>
    typeof endpoint === 'string' ? undefined : endpoint.stack.region,
  );
  const egressRule = rules.find(({ direction }) => direction === 'out') ?? rules[0];
  return {
    environment,
    from: endpointName(from),
    to: endpointName(to),
    port: fromPort === toPort ? String(fromPort) : `${fromPort}-${toPort}`,
    why: egressRule?.why ?? '',
    regions:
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
  const endpointsKey = ({ from, to, port }: Connection) => [from, to, port].join('\0');
  const key = (connection: Connection) => [endpointsKey(connection), connection.regions].join('\0');
  const otherKeys = new Set(others.map(key));
  const unmatched = connections.filter((connection) => !otherKeys.has(key(connection)));
  return [...Map.groupBy(unmatched, endpointsKey).values()].flatMap((sameEndpoints) => {
    const [first] = sameEndpoints;
    if (first === undefined) return [];
    const { environment, regions: _, ...rest } = first;
    return [
      {
        change,
        ...rest,
        where: `${environment}: ${[...new Set(sameEndpoints.map(({ regions }) => regions))].join(', ')}`,
      },
    ];
  });
}

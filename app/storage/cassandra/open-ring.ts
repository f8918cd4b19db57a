/** Connects a service to Cassandra in its region, validates the schema and settings, and starts polling for fences. */

import { createLogPace, type Log } from '../../platform/log.ts';
import { createMicrosecondClock } from './clock.ts';
import { type Confirmations, createConfirmations } from './confirmation.ts';
import { connectDriver, type RingDriver, type RingSettings } from './driver.ts';
import { addressFault, causeOf, type RingFaultContext, ringFaultOf } from './driver-errors.ts';
import { type RingFault, ringUnavailable } from './errors.ts';
import { type Fences, openFences } from './fences.ts';
import { createRingClient, type RingClient } from './ring-client.ts';
import { checkSchema } from './schema-version.ts';

interface OpenRingOptions {
  readonly settings: RingSettings;
  /** Milliseconds since 1970, for the timestamps of writes. */
  readonly now: () => number;
  readonly log: Log;
}

export interface Ring {
  /** Closing the client also stops the fence polling. */
  readonly client: RingClient;
  readonly confirmations: Confirmations;
}

/** Minimum interval between log entries for the same kind of failure. */
const LOG_EVERY_MS = 60_000;

/**
 * Connects to Cassandra. Requires a local quorum, a schema that is compatible with this release, and contact points
 * that are the nodes' own addresses.
 * @throws StoreUnavailable with the problem and the fix, which `describeRingFault` can extract.
 */
export async function openRing({ settings, now, log }: OpenRingOptions): Promise<Ring> {
  const connectionErrors = new Map<string, unknown>();
  const { CASSANDRA_DATA_CENTRE: dataCentre, CASSANDRA_ROLE_SECRET: roleSecret } = settings;
  const nodes = settings.CASSANDRA_CONTACT_POINTS;
  let driver: RingDriver | undefined;
  try {
    driver = await connectDriver(settings, { log, connectionErrors });
    return await inspectRing(driver, { settings, now, log });
  } catch (error) {
    const states = nodes.map((address) => ({ address, isUp: false, reason: connectionErrors.get(address) }));
    const context: RingFaultContext = { dataCentre, roleSecret, nodes: driver?.nodes() ?? states };
    await driver?.shutdown();
    const fault = ringFaultOf(error, context);
    throw fault === undefined ? error : ringUnavailable(fault, { cause: causeOf(error) });
  }
}

async function inspectRing(driver: RingDriver, { settings, now, log }: OpenRingOptions): Promise<Ring> {
  const dataCentre = settings.CASSANDRA_DATA_CENTRE;
  refuseOthers(await driver.answerers(), driver.strangers(), dataCentre);

  const teller = createTeller({ now, log });
  let isOpen = false;
  const client = createRingClient({
    driver,
    dataCentre,
    roleSecret: settings.CASSANDRA_ROLE_SECRET,
    requestsMax: settings.CASSANDRA_REQUESTS_MAX,
    requestMsMax: settings.CASSANDRA_REQUEST_MS_MAX,
    timestamp: createMicrosecondClock({ now }),
    // During startup, failures are thrown to the caller instead of logged here.
    report: (fault, error) => isOpen && teller(fault, error),
  });
  await checkSchema(client);
  const fences = await openFences({ client, log });
  isOpen = true;
  const confirmations = createConfirmations({
    client,
    fences,
    dataCentre,
    perAddressMax: settings.CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX,
    inFlightMax: settings.CASSANDRA_CONFIRMATIONS_MAX,
    now,
  });
  return { client: unlessFenced(client, { fences, dataCentre }), confirmations };
}

/** Rejects contact points that would send requests to arbitrary nodes, or silently to another region. */
function refuseOthers(
  answerers: Awaited<ReturnType<RingDriver['answerers']>>,
  strangers: ReturnType<RingDriver['strangers']>,
  dataCentre: string,
): void {
  const other = answerers.find(({ dialled, own }) => dialled !== own);
  if (other !== undefined) throw ringUnavailable(addressFault(other.dialled, other.own));
  const [stranger] = strangers;
  if (stranger === undefined) return;
  throw ringUnavailable({
    kind: 'data-centre',
    what: `Cassandra node ${stranger.address} is in data center ${stranger.dataCentre}, not in ${dataCentre}`,
    remedy: 'set CASSANDRA_DATA_CENTRE to this region, and list only its nodes in CASSANDRA_CONTACT_POINTS',
  });
}

/** Rejects all requests while this region is fenced. Other regions continue without it, so its data may be stale. */
function unlessFenced(client: RingClient, { fences, dataCentre }: { fences: Fences; dataCentre: string }): RingClient {
  const refuseFenced = () => {
    if (!fences.isFenced(dataCentre)) return;
    const remedy = `repair the region's Cassandra nodes, then run picl-idp region unfence ${dataCentre}`;
    throw ringUnavailable({ kind: 'fenced', what: `region ${dataCentre} is fenced`, remedy });
  };
  return {
    ...client,
    read: async (...asked) => {
      refuseFenced();
      return client.read(...asked);
    },
    write: async (...asked) => {
      refuseFenced();
      return client.write(...asked);
    },
    decide: async (...asked) => {
      refuseFenced();
      return client.decide(...asked);
    },
    close: async () => {
      fences.close();
      await client.close();
    },
  };
}

function createTeller({ now, log }: Pick<OpenRingOptions, 'now' | 'log'>) {
  const paces = new Map<RingFault['kind'], () => boolean>();
  return ({ kind, what, remedy }: RingFault, error: unknown) => {
    const mayLog = paces.get(kind) ?? createLogPace({ everyMs: LOG_EVERY_MS, now });
    paces.set(kind, mayLog);
    if (mayLog())
      log.error({ fault: kind, reason: what, remedy, err: causeOf(error) }, 'Cassandra requests are failing');
  };
}

/**
 * The traffic of one device on an average day: in Mozilla's model of 2013, and with today's Firefox for two populations of
 * users. The load test sends these mixes, and `picl-idp cost` prices them. Sizes, and the requests of each event, are
 * those of tools/bench/traffic/recording.json.
 */

/** Each service has its own host name on AWS, and so its own load balancer and connections. */
export type PublicService = 'accounts' | 'tokens' | 'storage';

export interface RequestKind {
  readonly service: PublicService;
  readonly perDeviceDay: number;
  /** Sizes include the HTTP/1.1 headers, but not TLS or TCP. */
  readonly requestBytes: number;
  readonly responseBytes: number;
  /** What all services together log for one request. */
  readonly logBytes: number;
  /** Whether a keysigner signs something. */
  readonly signs?: boolean;
  /** Whether the request writes to its service's database. */
  readonly writes?: boolean;
  /** The number of emails that the request causes. */
  readonly emails?: number;
}

export interface TrafficMix {
  /** The devices that are in use on an average day. */
  readonly devicesPerUser: number;
  /** The request rate of the busiest hour, divided by the daily average. */
  readonly peakToAverage: number;
  /** The size of one user's Sync data in the database. */
  readonly storedBytesPerUser: number;
  /** New connections, each with a TLS handshake. */
  readonly connectionsPerDeviceDay: Readonly<Record<PublicService, number>>;
  readonly requests: Readonly<Record<string, RequestKind>>;
}

/** `today` is today's Firefox with the heavy population, and `mozilla` the same with Mozilla's. */
export type MixName = '2013' | 'today' | 'mozilla';
export type Population = 'heavy' | 'mozilla';

/** How users behave. None of this is measured, so replace it with what you know. Counts are per device and day. */
export const ASSUMPTIONS = {
  devicesPerUser: 2,
  /** Firefox starts once a day, and runs this long. */
  hoursRunning: 8,
  hoursActive: 4,
  /** Page loads and tab switches, at least 5 s apart. Each makes Firefox upload its list of tabs. */
  pagesPerActiveHour: 36,
  returnsFromIdle: 4,
  /** Changes to bookmarks, passwords or settings. Each starts a sync. */
  edits: 2,
  logins: 2 / 365,
  signUps: 0.125 / 365,
  peakToAverage: 3,
  /** About 8,000 records: the history of 60 days, bookmarks and passwords. */
  storedBytesPerUser: 5_000_000,
  /** The recording's sizes depend on these two, so record again after changing them. */
  openTabs: 10,
  recordsPerHistoryUpload: 6,
};

/** The share of users who use this many devices on a day. */
const POPULATIONS: Readonly<Record<Population, readonly { readonly devices: number; readonly share: number }[]>> = {
  heavy: [{ devices: ASSUMPTIONS.devicesPerUser, share: 1 }],
  // Mozilla's TrafficModel wiki page of 2013: 75 % of the accounts are active, and 90 % of those have one device.
  mozilla: [0.9, 0.08, 0.02].map((share, index) => ({ devices: index + 1, share: 0.75 * share })),
};

/** Intervals in minutes, with their source in Firefox 153 or in this project. */
const MINUTES = {
  activeSync: 10, // services.sync.scheduler.activeInterval
  idleSync: 60, // services.sync.scheduler.idleInterval
  profile: 2, // PROFILE_FRESHNESS_THRESHOLD, which Firefox checks before each storage request
  syncToken: 48, // 80 % of TOKENSERVER_TOKEN_SECONDS
  accessToken: 360, // ACCESS_TOKEN_SECONDS_MAX
  deviceList: 120, // REFRESH_FXA_DEVICE_INTERVAL_MS
  attachedClients: 240, // ATTACHED_CLIENTS_CACHE_DURATION
  idleConnection: 170 / 60, // network.http.http2.timeout
};

const kind = (
  service: PublicService,
  perDeviceDay: number,
  [requestBytes, responseBytes, logBytes = 0]: readonly [number, number, number?],
  effects: Pick<RequestKind, 'signs' | 'writes' | 'emails'> = {},
): RequestKind => ({ service, perDeviceDay, requestBytes, responseBytes, logBytes, ...effects });

const passwordKinds = (logins: number, signUps: number) => ({
  // Only a login from a new device or network sends an email, so one each is an upper bound.
  login: kind('accounts', logins, [551, 807, 492], { writes: true, emails: 1 }),
  'sign-up': kind('accounts', signUps, [354, 767, 729], { writes: true, emails: 2 }),
});

/** The daily averages behind the peak rates in criteria.ts. The model has no Sync storage. */
const MIX_OF_2013: TrafficMix = {
  devicesPerUser: 0.9,
  peakToAverage: 3,
  storedBytesPerUser: 0,
  // An assumption: four requests share a connection to the accounts service.
  connectionsPerDeviceDay: { accounts: 11, tokens: 4, storage: 0 },
  requests: {
    poll: kind('accounts', 40, [532, 660]),
    certificate: kind('accounts', 4, [1166, 2302, 860], { signs: true }),
    'browserid-token': kind('tokens', 4, [2370, 917]),
    ...passwordKinds(0.04, 0.02),
  },
};

/** What one device does in a day, if its user has this many. */
function activityOf(devices: number, idleMinutes: number) {
  const { hoursRunning, hoursActive, returnsFromIdle, edits } = ASSUMPTIONS;
  if (devices === 1) {
    // Firefox then syncs hourly, and uploads tabs only during a sync.
    const syncs = 1 + (60 * hoursRunning) / MINUTES.idleSync;
    const connections = { accountsConnections: syncs, storageConnections: syncs };
    return { syncs, pages: 0, profiles: syncs, uploads: hoursActive + 1, tabReads: 0, historyReads: 0, ...connections };
  }
  const activeMinutes = 60 * hoursActive;
  const pages = ASSUMPTIONS.pagesPerActiveHour * hoursActive;
  const activeSyncs = activeMinutes / MINUTES.activeSync;
  const idleSyncs = (60 * (hoursRunning - hoursActive)) / MINUTES.idleSync;
  // A return from idle starts a sync. It finds the other devices' changes, so another follows after 90 s.
  const syncs = 1 + activeSyncs + idleSyncs + 2 * returnsFromIdle + edits;
  // While the user is active, storage is used at random times, with this mean gap.
  const gapMinutes = activeMinutes / (pages + syncs - idleSyncs);
  const gapsLongerThan = (minutes: number) => Math.exp(-Math.max(0, minutes) / gapMinutes);
  const activeProfiles = Math.round(activeMinutes / (MINUTES.profile + gapMinutes));
  return {
    syncs,
    pages,
    profiles: activeProfiles + idleSyncs,
    uploads: activeSyncs + edits + 1,
    tabReads: activeSyncs * (devices - 1),
    historyReads: (activeSyncs + edits) * (devices - 1),
    // With HTTP/2, a device has one connection to each service. Other account requests coincide with a profile's.
    accountsConnections: Math.round(activeProfiles * gapsLongerThan(idleMinutes - MINUTES.profile)) + idleSyncs,
    storageConnections: Math.round((activeMinutes / gapMinutes) * gapsLongerThan(idleMinutes)) + idleSyncs,
  };
}

/**
 * Each kind of request has the name of the load test scenario that sends it.
 * @param idleTimeoutSeconds how long the server keeps an idle connection
 */
export function mixOfToday(population: Population = 'heavy', idleTimeoutSeconds = 60): TrafficMix {
  const idleMinutes = Math.min(MINUTES.idleConnection, idleTimeoutSeconds / 60);
  const groups = POPULATIONS[population];
  const devicesPerUser = groups.reduce((sum, { devices, share }) => sum + devices * share, 0);
  const mean = (name: keyof ReturnType<typeof activityOf>) =>
    groups.reduce((sum, { devices, share }) => sum + devices * share * activityOf(devices, idleMinutes)[name], 0) /
    devicesPerUser;
  const expiries = (minutes: number) => Math.ceil((60 * ASSUMPTIONS.hoursRunning) / minutes);
  const syncs = mean('syncs');
  const syncTokens = expiries(MINUTES.syncToken);
  return {
    devicesPerUser,
    peakToAverage: ASSUMPTIONS.peakToAverage,
    storedBytesPerUser: ASSUMPTIONS.storedBytesPerUser,
    connectionsPerDeviceDay: {
      accounts: mean('accountsConnections'),
      tokens: syncTokens,
      storage: mean('storageConnections'),
    },
    // The constants are the extra requests of the daily start. Rare collections count as the most similar one.
    requests: {
      profile: kind('accounts', mean('profiles'), [1384, 559]),
      'access-token': kind('accounts', 2 * expiries(MINUTES.accessToken), [811, 1606, 756], { signs: true }),
      devices: kind('accounts', expiries(MINUTES.deviceList), [656, 2743]),
      // With its push service, Firefox polls once a day, and registers again only after a change: say once a week.
      'device-update': kind('accounts', 1 / 7, [1643, 1497, 498], { writes: true }),
      'device-commands': kind('accounts', 1, [631, 600]),
      'attached-clients': kind('accounts', expiries(MINUTES.attachedClients) + 1, [624, 1807]),
      'sync-token': kind('tokens', syncTokens, [1409, 945]),
      collections: kind('storage', syncs + 1, [925, 400]),
      configuration: kind('storage', syncs + 1, [927, 395]),
      'clients-read': kind('storage', syncs + 3, [942, 1338]),
      'tabs-write': kind('storage', syncs + mean('pages'), [5322, 302], { writes: true }),
      'tabs-read': kind('storage', mean('tabReads'), [959, 4575]),
      'history-write': kind('storage', mean('uploads'), [4029, 378], { writes: true }),
      'history-read': kind('storage', mean('historyReads'), [974, 3320]),
      ...passwordKinds(ASSUMPTIONS.logins, ASSUMPTIONS.signUps),
    },
  };
}

export const MIXES: Readonly<Record<MixName, TrafficMix>> = {
  2013: MIX_OF_2013,
  today: mixOfToday(),
  mozilla: mixOfToday('mozilla'),
};

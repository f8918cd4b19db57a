/** All benchmarks, in execution order. */

import { accountsGrowth } from './accounts-growth.ts';
import type { BenchRow } from './bench-row.ts';
import { boxMemory, boxReady, boxUnavailable } from './box-rows.ts';
import { cassandraCreate, cassandraStatusPoll, ringReady } from './cassandra/rows.ts';
import { keysignerSign } from './keysigner-sign.ts';
import { login, loginCpu, loginFlood } from './login-rows.ts';
import { logsLag } from './logs/lag.ts';
import { logsThroughput } from './logs/throughput.ts';
import { pagesReady, pagesSize } from './pages-rows.ts';
import { oauthToken, signEndToEnd, signVsServices, statusPoll } from './service-rows.ts';
import { storageDelay } from './storage/delay-rows.ts';
import { storageFirstSync, storageMemory } from './storage/first-sync-rows.ts';
import { storageFlood } from './storage/flood-rows.ts';
import { storageList } from './storage/list-rows.ts';
import { storageGrowth, storageRead, storageWrite } from './storage/rows.ts';
import { synthApp, synthCold, synthValidated } from './synth-rows.ts';
import {
  tokenBrowserId,
  tokenGrowth,
  tokenLoopLag,
  tokenOneCore,
  tokenVsLibrary,
  verifyVsLibrary,
} from './token/rows.ts';

/** Benchmarks that need Cassandra. They run last, because the cluster keeps running and would slow down the others. */
export const CASSANDRA_ROWS: readonly BenchRow[] = [ringReady, cassandraStatusPoll, cassandraCreate];

export const ROWS: readonly BenchRow[] = [
  keysignerSign,
  signEndToEnd,
  signVsServices,
  oauthToken,
  statusPoll,
  login,
  loginCpu,
  loginFlood,
  accountsGrowth,
  tokenBrowserId,
  tokenOneCore,
  verifyVsLibrary,
  tokenVsLibrary,
  tokenLoopLag,
  tokenGrowth,
  storageWrite,
  storageRead,
  storageFirstSync,
  storageMemory,
  storageGrowth,
  storageDelay,
  storageList,
  storageFlood,
  logsThroughput,
  logsLag,
  boxMemory,
  boxReady,
  boxUnavailable,
  pagesSize,
  pagesReady,
  synthCold,
  synthValidated,
  synthApp,
  ...CASSANDRA_ROWS,
];

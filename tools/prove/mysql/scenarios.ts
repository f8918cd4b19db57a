/** All fault-injection scenarios for MySQL. Those that need no service process run first. */

import type { Scenario } from '../scenario.ts';
import { assignmentsRace } from '../scenarios/assignments-race.ts';
import { createClaimsRace } from '../scenarios/claims-race.ts';
import { clockSkew } from '../scenarios/clock-skew.ts';
import { signOutNever } from '../scenarios/sign-out-never.ts';
import { writesAcknowledged } from '../scenarios/writes-acknowledged.ts';
import type { MysqlEnvironment } from './environment.ts';
import { farLatency, replicationLag } from './latency.ts';
import { cut, regionLost } from './matrix.ts';
import { promote, switchover } from './move-writer.ts';
import { restore } from './restore.ts';

export const MYSQL_SCENARIOS: readonly Scenario<MysqlEnvironment>[] = [
  replicationLag,
  clockSkew,
  createClaimsRace(),
  assignmentsRace,
  writesAcknowledged,
  farLatency,
  signOutNever,
  restore,
  cut,
  switchover,
  regionLost,
  promote,
];

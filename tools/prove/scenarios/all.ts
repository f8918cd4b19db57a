/**
 * All fault-injection scenarios of `npm run prove`, ordered to minimize Cassandra restarts. Scenarios that need an
 * intact cluster run first. Scenarios that add a third region or leave state behind run last.
 */

import type { Scenario } from '../scenario.ts';
import { assignmentsRace } from './assignments-race.ts';
import { claimsRace } from './claims-race.ts';
import { clockSkew } from './clock-skew.ts';
import { commitLost } from './commit-lost.ts';
import { cut } from './cut.ts';
import { grow } from './grow.ts';
import { regionLost } from './region-lost.ts';
import { regionRebuild } from './region-rebuild.ts';
import { replace } from './replace.ts';
import { replicationLag } from './replication-lag.ts';
import { restore } from './restore.ts';
import { restoreNode } from './restore-node.ts';
import { roll } from './roll.ts';
import { signOutNever } from './sign-out-never.ts';
import { writesAcknowledged } from './writes-acknowledged.ts';
import { years } from './years.ts';
import { zombie } from './zombie.ts';

export const SCENARIOS: readonly Scenario[] = [
  replicationLag,
  signOutNever,
  clockSkew,
  claimsRace,
  assignmentsRace,
  writesAcknowledged,
  commitLost,
  roll,
  replace,
  restoreNode,
  grow,
  regionRebuild,
  restore,
  years,
  cut,
  regionLost,
  zombie,
];

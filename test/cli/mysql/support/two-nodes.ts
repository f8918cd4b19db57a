/** The fixture `prod` with a storage node in each serving region. */

import { readEnvironments } from '../../../../regions/environments.ts';
import type { Environment } from '../../../../regions/schema.ts';
import { changedEnvironments } from '../../../regions/changed-environments.ts';

export const TWO_NODES = { 'prod.shape.twoRegions.sync.nodePerRegion': true };

export function prodWithTwoNodes(): Environment {
  const { environments, recorded, releases } = changedEnvironments(TWO_NODES);
  const prod = readEnvironments(environments, recorded, releases).environments.find(({ name }) => name === 'prod');
  if (prod === undefined) throw new RangeError('there is no fixture environment prod');
  return prod;
}

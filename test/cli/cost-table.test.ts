/** Checks the prices in docs/aws.md against the cost model, and the model against the project's targets. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { priceEnvironment, withoutSync } from '../../cli/cost/price-environment.ts';
import { PRICE_TABLE, renderPriceTable } from '../../tools/docs/price-table.ts';
import { stacksAfter } from '../support/topology/synthesized.ts';

const GUIDE = readFileSync('docs/aws.md', 'utf8');
const SHAPE = 'prod.shape.twoRegions';
/** Where the sample in regions/prod.ts differs from the fixture. */
const SAMPLE = {
  [`${SHAPE}.clusters.webhead.machinesMax`]: 21,
  [`${SHAPE}.clusters.dbwriter.machinesMax`]: 9,
  [`${SHAPE}.clusters.tokenserver.instanceType`]: 't4g.small',
  [`${SHAPE}.endpointZones`]: 'two',
  [`${SHAPE}.idleTimeoutSeconds`]: 175,
  [`${SHAPE}.ecdsaCertificates`]: true,
};

test(
  'the guide has the prices of the model: npm run docs -- --prices updates them',
  () => expect(PRICE_TABLE.exec(GUIDE)?.[0]).toBe(renderPriceTable()),
  240_000,
);

test.each([
  ['10,000 | `box`', 150],
  ['idle | `one-region`', 1400],
])('the row %s costs at most $%i', (row, dollarsMax) =>
  expect(Number(GUIDE.split(`| ${row} | $`)[1]?.split(' ')[0]?.replace(',', ''))).toBeLessThanOrEqual(dollarsMax),
);

test('the sample prod meets the cost criterion, at the price in the guide', () => {
  const { dollarsAMonth, bottlenecks } = priceEnvironment(withoutSync(stacksAfter(SAMPLE, 'prod')), {
    requestsPerSecond: 900,
  });
  expect(bottlenecks).toEqual([]);
  expect(dollarsAMonth).toBeLessThanOrEqual(5500);
  expect(GUIDE).toContain(`$${Math.round(dollarsAMonth).toLocaleString('en-US')}`);
}, 60_000);

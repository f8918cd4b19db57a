/** The checkout of an earlier release, with which some benchmarks compare the working tree. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

const VARIABLE = 'BENCH_BASE_CHECKOUT';

export function missingBaseCheckout(): readonly string[] {
  return process.env[VARIABLE] ? [] : [`a checkout to compare with at ${VARIABLE}`];
}

export function readBaseCheckout(): string {
  const checkout = process.env[VARIABLE] ?? '';
  if (existsSync(join(checkout, 'node_modules'))) return checkout;
  throw new Error(`${VARIABLE}: got "${checkout}", allowed: a checkout in which npm ci has run`);
}

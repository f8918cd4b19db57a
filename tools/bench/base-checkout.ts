/** The checkout of an earlier release, with which some benchmarks compare the working tree. */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

const VARIABLE = 'BENCH_BASE_CHECKOUT';

export function missingBaseCheckout(): readonly string[] {
  return process.env[VARIABLE] ? [] : [`a checkout to compare with at ${VARIABLE}`];
}

export function readBaseCheckout(): string {
  const checkout = process.env[VARIABLE] ?? '';
  if (existsSync(join(checkout, 'node_modules'))) return checkout;
  throw new Error(`${VARIABLE}: got "${checkout}", allowed: a checkout in which npm ci has run`);
}

/** Builds a checkout's release with its own build script, which may differ from ours. @returns the release directory */
export function buildCheckout(checkout: string): string {
  const output = execFileSync('npm', ['run', '--silent', 'release'], { cwd: checkout, encoding: 'utf8' });
  const [folder = ''] = output.split('\n');
  return resolve(checkout, folder);
}

/** A baseline worker for `npm run bench`. It measures the host's raw RSA signing and scrypt throughput. */

import { generateKeyPairSync, randomBytes, scrypt, sign } from 'node:crypto';
import { handleParentRequests } from './parent-requests.ts';

export interface BareWork {
  readonly kind: 'rsa' | 'scrypt';
  /** How long to run. */
  readonly ms: number;
  /** Concurrent hashes. Signatures are always sequential. */
  readonly inFlight?: number;
}

const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const MESSAGE = randomBytes(700);
const COST = { N: 65_536, r: 8, p: 1, maxmem: 128 * 65_536 * 8 + 1_048_576 };

export interface BareWorkReport {
  readonly perSecond: number;
  /** CPU time of one signature or hash. */
  readonly cpuMs: number;
}

handleParentRequests(async (work: BareWork): Promise<BareWorkReport> => {
  const startedAt = performance.now();
  const before = process.cpuUsage();
  const count = work.kind === 'rsa' ? signFor(work.ms) : await hashFor(work);
  const { user, system } = process.cpuUsage(before);
  return { perSecond: (1000 * count) / (performance.now() - startedAt), cpuMs: (user + system) / 1000 / count };
});

function signFor(ms: number): number {
  const startedAt = performance.now();
  let count = 0;
  while (performance.now() - startedAt < ms) {
    sign('sha256', MESSAGE, privateKey);
    count += 1;
  }
  return count;
}

async function hashFor({ ms, inFlight = 1 }: BareWork): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  const hash = () =>
    new Promise<void>((resolve, reject) =>
      scrypt(randomBytes(32), randomBytes(32), 32, COST, (error) => (error ? reject(error) : resolve())),
    );
  const worker = async () => {
    while (performance.now() - startedAt < ms) {
      await hash();
      count += 1;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return count;
}

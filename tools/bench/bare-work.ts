/** A baseline worker for `npm run bench`. It measures the host's raw RSA signing and scrypt throughput. */

import { generateKeyPairSync, randomBytes, scrypt, sign } from 'node:crypto';
import { handleParentRequests } from './parent-requests.ts';

export interface CryptoWork {
  readonly kind: 'rsa' | 'scrypt';
  /** How long to run. */
  readonly ms: number;
  /** Concurrent hashes. Signatures are always sequential. */
  readonly inFlight?: number;
}

const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const MESSAGE = randomBytes(700);
const SCRYPT_PARAMETERS = { N: 65_536, r: 8, p: 1, maxmem: 128 * 65_536 * 8 + 1_048_576 };

export interface CryptoReport {
  readonly perSecond: number;
  /** CPU time of one signature or hash. */
  readonly cpuMs: number;
}

handleParentRequests(async (work: CryptoWork): Promise<CryptoReport> => {
  const startedAt = performance.now();
  const cpuBefore = process.cpuUsage();
  const count = work.kind === 'rsa' ? signRepeatedly(work.ms) : await hashRepeatedly(work);
  const { user, system } = process.cpuUsage(cpuBefore);
  return { perSecond: (1000 * count) / (performance.now() - startedAt), cpuMs: (user + system) / 1000 / count };
});

function signRepeatedly(ms: number): number {
  const startedAt = performance.now();
  let count = 0;
  while (performance.now() - startedAt < ms) {
    sign('sha256', MESSAGE, privateKey);
    count += 1;
  }
  return count;
}

async function hashRepeatedly({ ms, inFlight = 1 }: CryptoWork): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  const hash = () =>
    new Promise<void>((resolve, reject) =>
      scrypt(randomBytes(32), randomBytes(32), 32, SCRYPT_PARAMETERS, (error) => (error ? reject(error) : resolve())),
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

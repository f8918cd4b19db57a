/**
 * The `keysigner.sign` benchmark: compares the throughput of the signing service on one core with raw RSA signing on
 * the same core.
 */

import { availableParallelism } from 'node:os';
import { readPairSecrets } from '../../app/platform/settings/secrets.ts';
import { MAX_SIGNATURE_BATCH, SIGNATURE_BATCH_PATH } from '../../app/services/keysigner/signature-batch.ts';
import { type Benchmark, compareWithBaseline } from './benchmark.ts';
import { createCpuMeter } from './cpu-time.ts';
import { startServices } from './services.ts';
import { checkedRate, startCryptoBaseline, startGenerator } from './workers.ts';

const KEYSIGNER_CORE = 0;
const GENERATOR_CORE = availableParallelism() - 1;
const BASELINE_SAMPLE_MS = 700;
const SAMPLE_MS = 1000;
const WARM_UP_MS = 2500;
const CONNECTIONS = 8;

/**
 * A full batch of signature requests, as sent under heavy load. The benchmark does not check the individual results.
 * Rejections would still be noticed: they skip signing, so the measured rate would exceed the raw RSA rate.
 */
const BATCH_BODY = JSON.stringify({
  requests: Array.from({ length: MAX_SIGNATURE_BATCH }, () => ({
    path: '/v1/certificates',
    body: {
      uid: 'ab'.repeat(16),
      email: 'somebody@example.org',
      generation: 1_700_000_000_000,
      lastAuthAt: 1_700_000_000,
      keysChangedAt: 1_700_000_000_000,
      deviceId: null,
      publicKey: { algorithm: 'RS', n: '1'.repeat(617), e: '65537' },
      durationMs: 3_600_000,
    },
  })),
});

export const keysignerSign: Benchmark = {
  name: 'keysigner.sign',
  targetRatio: 0.75,
  run: async (bench) => {
    const services = await startServices(bench, { roles: ['keysigner'], core: KEYSIGNER_CORE });
    const { current: callerSecret } = await readPairSecrets(services.secrets.webheadToKeysigner);
    const generator = startGenerator(bench, GENERATOR_CORE);
    const cryptoWorker = startCryptoBaseline(bench, { core: KEYSIGNER_CORE });
    const runLoad = async (ms: number) => {
      const report = await generator.run({
        url: services.url('keysigner'),
        method: 'POST',
        path: SIGNATURE_BATCH_PATH,
        body: BATCH_BODY,
        signers: [callerSecret],
        connections: bench.count(CONNECTIONS),
        ms: bench.ms(ms),
      });
      // Convert the response count and the rate from batches to signatures.
      const { answered, perSecond } = report;
      return { ...report, answered: MAX_SIGNATURE_BATCH * answered, perSecond: MAX_SIGNATURE_BATCH * perSecond };
    };
    await runLoad(WARM_UP_MS);
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      measureBaseline: async () =>
        (await cryptoWorker.run({ kind: 'rsa', ms: bench.ms(BASELINE_SAMPLE_MS) })).perSecond,
      measure: async () => checkedRate(await meter.during(() => runLoad(SAMPLE_MS))),
    });
    return { ...result, unit: 'signatures/s', cpuMsPerRequest: meter.perRequest() };
  },
};

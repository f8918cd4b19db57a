/** Tests doctor's check of the probe against moto. The rehearsal of the alarms has an account that exists. */

import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import { expect, test } from '@jest/globals';
import { probeCheck } from '../../../cli/doctor/probe.ts';
import { MOTO_START_TIMEOUT_MS, startMoto } from '../../../tools/moto/moto.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { startAwsApi } from '../../support/aws-api.ts';

const check = (name: 'loadtest' | 'prod') =>
  probeCheck.run({ environment: fixtureEnvironment(name), stacks: [], fix: false, resolveNs: async () => [] });

test(
  'a probe without an account fails, and names the command that creates it',
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const aws = await startAwsApi(
      cleanup.adopt(await startMoto(), (moto) => moto.stop()),
      {},
    );
    cleanup.defer(aws.stop);
    Object.assign(process.env, aws.env);
    const secrets = cleanup.adopt(new SecretsManager({ region: 'us-west-2' }), (client) => client.destroy());
    await secrets.createSecret({ Name: 'picl-idp/loadtest/probe/us-west-2', SecretString: '{"password":"secret"}' });
    expect(await check('loadtest')).toMatchObject([
      { subject: 'probe us-east-1', verdict: 'ok', detail: 'not deployed yet' },
      { subject: 'probe us-west-2', verdict: 'fault', remedy: 'npx picl-idp probe init loadtest --region us-west-2' },
    ]);
  },
  MOTO_START_TIMEOUT_MS,
);

test('an environment without a probe gets no finding', async () => {
  expect(await check('prod')).toEqual([]);
});

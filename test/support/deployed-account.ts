/** A stand-in account with all stacks of a fixture environment, and an operator who has only the operator policy. */

import { stacksOf } from '../../cli/topology/assembly.ts';
import { OPERATOR_KEY } from '../../tools/rehearse/aws/operator.ts';
import { stacksInOrder } from '../../tools/trial/order.ts';
import { fillMysqlSecrets, prepareAccount } from '../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../fixtures/environments.ts';
import { startAwsShell } from './aws-shell.ts';
import type { OperatorShell } from './runbook.ts';
import { startStandInAccount } from './stand-in-account.ts';
import { hardenedStacks, sharedStacks } from './topology/assembly.ts';

export type DeployedAccount = Awaited<ReturnType<typeof startDeployedAccount>>;

/** Synthesis, moto and the AWS CLI may all have to be set up first. */
export const ACCOUNT_TIMEOUT_MS = 600_000;
/** Runs the sources with the fixture environments. */
const NPX = `npx() { shift; "${process.execPath}" --import=./test/fixtures/preload-regions.ts cli/picl-idp.ts "$@"; }`;

/** This process becomes the operator. No instance boots. */
export async function startDeployedAccount(name: string, cleanup: AsyncDisposableStack) {
  const environment = fixtureEnvironment(name);
  const assembled = stacksOf(name.startsWith('hardened') ? hardenedStacks() : sharedStacks(), name);
  const account = cleanup.adopt(await startStandInAccount(environment), ({ close }) => close());
  await prepareAccount(account.moto, assembled, []);
  await account.addImagesOf(assembled);
  for (const stack of stacksInOrder(assembled)) {
    await account.stacks.deploy([stack]);
    await fillMysqlSecrets(account.moto, stack);
  }
  const env = { ...account.env, AWS_ACCESS_KEY_ID: OPERATOR_KEY };
  Object.assign(process.env, env);

  /** The default region is not the runbook's, so a command without `--region` finds nothing. */
  const openShell = async (accessKey = OPERATOR_KEY): Promise<OperatorShell> => {
    const variables = { ...env, AWS_ACCESS_KEY_ID: accessKey, AWS_DEFAULT_REGION: 'eu-west-3' };
    const shell = cleanup.adopt(await startAwsShell(variables), (started) => started.stop());
    const setup = `E=${name} R=us-east-1\n${NPX}`;
    return async (script) => {
      const { code, stdout, stderr } = await shell.run(`${setup}\n${script}`);
      return { code, output: stdout + stderr };
    };
  };
  return { ...account, environment, assembled, openShell };
}

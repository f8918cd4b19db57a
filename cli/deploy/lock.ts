/** The lock that `deploy` and `destroy` hold on an environment. It is an SSM parameter, which needs no bootstrap. */

import { SSM } from '@aws-sdk/client-ssm';
import { STS } from '@aws-sdk/client-sts';
import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { readParameter } from '../aws/ssm-parameter.ts';
import { processLabel } from '../project/this-process.ts';
import { DeployRefused } from './context.ts';

export interface Lock {
  /** @throws Error if another deploy has taken over with `--unlock`, or if this one was interrupted. */
  assertHeld(): Promise<void>;
  /** Does nothing if another deploy has taken over. */
  release(): Promise<void>;
}

interface LockOptions {
  /** The environment's primary region. */
  readonly region: string;
  /** Replaces another holder, which stops before its next step. */
  readonly takeOver: boolean;
  /** Aborted when the command is interrupted. It runs on until the lock is released, but must change nothing more. */
  readonly signal: AbortSignal;
}

/**
 * SSM has no compare-and-swap, so a lock never expires: two deploys could both find it expired.
 * @throws DeployRefused that names the holder.
 */
export async function acquireLock(environment: string, { region, takeOver, signal }: LockOptions): Promise<Lock> {
  const Name = `/picl-idp/${environment}/deploy-lock`;
  const { Arn: caller } = await withClient(new STS({ region }), (sts) => sts.getCallerIdentity({}, timeoutOptions()));
  const holder = `${caller} (${processLabel()}) since ${new Date().toISOString()}`;
  signal.throwIfAborted();
  await withClient(new SSM({ region }), (ssm) =>
    ssm.putParameter({ Name, Value: holder, Type: 'String', Overwrite: takeOver }, timeoutOptions()),
  ).catch(async (error: unknown) => {
    if (!isAwsError(error, 'ParameterAlreadyExists')) throw error;
    const actualHolder = await readParameter(region, Name);
    // The SDK repeats a request whose response was lost.
    if (actualHolder === holder) return;
    throw new DeployRefused(
      `it is locked by ${actualHolder ?? 'another deploy'}. If that process is gone, run this again with --unlock`,
    );
  });
  const deleteIfHeld = async () => {
    if ((await readParameter(region, Name)) !== holder) return;
    await withClient(new SSM({ region }), (ssm) => ssm.deleteParameter({ Name }, timeoutOptions()));
  };
  let released: Promise<void> | undefined;
  return {
    assertHeld: async () => {
      const actualHolder = await readParameter(region, Name);
      signal.throwIfAborted();
      if (actualHolder !== holder) throw new Error(`the lock was taken over by ${actualHolder ?? 'another deploy'}`);
    },
    release: () => {
      // A second deletion could arrive late, and remove the next holder's lock.
      released ??= deleteIfHeld();
      return released;
    },
  };
}

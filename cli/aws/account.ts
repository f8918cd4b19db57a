/** Verifies that the AWS credentials belong to the environment's account before a command uses them. */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';

/** The credentials are missing, invalid or for another account. */
export class WrongAccount extends Error {
  override readonly name = 'WrongAccount';
}

interface AccountAndRegion {
  readonly account: string;
  /** The region of the STS endpoint to call. */
  readonly region: string;
  /** @default - the default credentials */
  readonly profile?: string;
}

/** @throws WrongAccount when the credentials of this process do not belong to the account. */
export async function requireAccount({ account, region, profile }: AccountAndRegion): Promise<void> {
  const credentials = profile === undefined ? 'credentials' : `credentials of profile ${profile}`;
  const { GetCallerIdentityCommand, STSClient } = (await import('@aws-sdk/client-sts')).default;
  await withClient(new STSClient(profile === undefined ? { region } : { region, profile }), async (client) => {
    const identity = await client.send(new GetCallerIdentityCommand(), timeoutOptions()).catch((cause: unknown) => {
      throw new WrongAccount(`${credentials}: missing or rejected by AWS, expected account ${account}`, { cause });
    });
    const { Account: actualAccount } = identity;
    if (actualAccount !== account) {
      throw new WrongAccount(`${credentials}: got account ${actualAccount}, expected account ${account}`);
    }
  });
}

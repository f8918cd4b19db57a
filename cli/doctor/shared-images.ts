/**
 * `picl-idp doctor` check that Auto Scaling can decrypt AMIs that are baked (built) in another AWS account.
 * Auto Scaling needs a KMS grant for this. CloudFormation cannot create grants, so `--fix` creates it.
 */

import type { GrantOperation } from '@aws-sdk/client-kms';
import { awsErrorText, isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { autoScalingRoleArn, SHARED_IMAGE_KEY_ALIAS } from '../../lib/model/names.ts';
import { BAKE_COMMAND } from '../../regions/baked-images.ts';
import { bakingAccount } from '../../regions/derived.ts';
import { type Check, type CheckContext, checkEach, type Finding } from './finding.ts';

const GRANT_OPERATIONS: readonly GrantOperation[] = [
  'CreateGrant',
  'Decrypt',
  'DescribeKey',
  'Encrypt',
  'GenerateDataKey',
  'GenerateDataKeyWithoutPlaintext',
  'ReEncryptFrom',
  'ReEncryptTo',
];

export const sharedImagesCheck: Check = {
  name: 'shared images',
  async run(context) {
    const { environment } = context;
    if (bakingAccount(environment) === environment.account) return [];
    return checkEach(environment.regions, {
      subject: ({ name }) => findingSubject(name),
      find: ({ name }) => checkGrant(context, name),
    });
  },
};

function findingSubject(region: string): string {
  return `key of shared images ${region}`;
}

async function checkGrant({ environment, fix }: CheckContext, region: string): Promise<Finding> {
  const subject = findingSubject(region);
  const keyAccount = bakingAccount(environment);
  const alias = `arn:aws:kms:${region}:${keyAccount}:${SHARED_IMAGE_KEY_ALIAS}`;
  const GranteePrincipal = autoScalingRoleArn(environment.account);
  const fixCommand = `npx picl-idp doctor ${environment.name} --fix`;
  const { default: kms } = await import('@aws-sdk/client-kms');
  return withClient(new kms.KMSClient({ region }), async (client): Promise<Finding> => {
    let KeyId: string | undefined;
    try {
      KeyId = (await client.send(new kms.DescribeKeyCommand({ KeyId: alias }), timeoutOptions())).KeyMetadata?.Arn;
    } catch (error) {
      // If a key in another account does not exist, KMS returns AccessDeniedException.
      if (!isAwsError(error, 'NotFoundException', 'AccessDeniedException')) throw error;
      const detail = `${alias} cannot be read: ${awsErrorText(error)}`;
      return {
        subject,
        verdict: 'fault',
        detail,
        remedy: `with credentials of account ${keyAccount}: ${BAKE_COMMAND}`,
      };
    }
    const { Grants: grants = [] } = await client.send(
      new kms.ListGrantsCommand({ KeyId, GranteePrincipal }),
      timeoutOptions(),
    );
    if (
      grants.some(({ Operations: granted = [] }) => GRANT_OPERATIONS.every((operation) => granted.includes(operation)))
    )
      return { subject, verdict: 'ok', detail: 'Auto Scaling has a grant' };
    if (!fix) return { subject, verdict: 'fault', detail: 'Auto Scaling has no grant', remedy: fixCommand };
    const grant = { KeyId, GranteePrincipal, Name: 'picl-idp-auto-scaling', Operations: [...GRANT_OPERATIONS] };
    try {
      await client.send(new kms.CreateGrantCommand(grant), timeoutOptions());
    } catch (error) {
      const remedy = `${fixCommand} again: KMS sees a new service-linked role only after a minute, and you need kms:CreateGrant`;
      return { subject, verdict: 'fault', detail: `the grant was not created: ${awsErrorText(error)}`, remedy };
    }
    return { subject, verdict: 'ok', detail: 'Auto Scaling has a grant, created now' };
  });
}

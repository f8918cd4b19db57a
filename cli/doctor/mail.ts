/**
 * `picl-idp doctor` check that the account has left the SES sandbox, in which it can send only to verified email
 * addresses. With closed sign-up that can be enough, so it is only a warning.
 */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { isSignUpOpen, servingRegions } from '../../regions/derived.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

const GUIDE = 'docs/aws.md#staying-in-the-ses-sandbox';

export const mailCheck: Check = {
  name: 'mail',
  async run({ environment }) {
    const sesRegions = environment.mail.via === 'ses' ? servingRegions(environment).map(({ name }) => name) : [];
    const { GetAccountCommand, SESv2Client } = (await import('@aws-sdk/client-sesv2')).default;
    return checkEach(sesRegions, {
      subject: findingSubject,
      find: (region) =>
        withClient(new SESv2Client({ region }), async (client): Promise<Finding> => {
          const account = await client.send(new GetAccountCommand(), timeoutOptions());
          const {
            ProductionAccessEnabled: hasProductionAccess,
            SendingEnabled: sendingEnabled,
            SendQuota: quota,
          } = account;
          const subject = findingSubject(region);
          const request = `request production access in ${region}: SES console, Account dashboard, or aws sesv2 put-account-details`;
          if (hasProductionAccess !== true && isSignUpOpen(environment)) {
            const detail = 'the account is in the SES sandbox, so users would receive no email';
            const remedy = `${request}. Or close sign-up, and stay in the sandbox (${GUIDE})`;
            return { subject, verdict: 'fault', detail, remedy };
          }
          if (sendingEnabled !== true) {
            const remedy = `see the reason in the SES console in ${region}, under Account dashboard`;
            return { subject, verdict: 'fault', detail: 'AWS has paused sending', remedy };
          }
          if (hasProductionAccess !== true) {
            const detail = 'the account is in the SES sandbox, so only verified addresses receive email';
            return { subject, verdict: 'warning', detail, remedy: `verify each user (${GUIDE}), or ${request}` };
          }
          return {
            subject,
            verdict: 'ok',
            detail: `${quota?.Max24HourSend} emails per day, ${quota?.MaxSendRate} per second`,
          };
        }),
    });
  },
};

function findingSubject(region: string): string {
  return `mail ${region}`;
}

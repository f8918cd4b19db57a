/**
 * `picl-idp doctor` check that the account has left the SES sandbox, in which it can send only to verified email
 * addresses.
 */

import { bounded, using } from '../../app/cli/aws.ts';
import { servingRegions } from '../../regions/derived.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

export const mailCheck: Check = {
  name: 'mail',
  async run({ environment }) {
    const sending = environment.mail.via === 'ses' ? servingRegions(environment).map(({ name }) => name) : [];
    const { GetAccountCommand, SESv2Client } = (await import('@aws-sdk/client-sesv2')).default;
    return checkEach(sending, {
      subject: subjectOf,
      find: (region) =>
        using(new SESv2Client({ region }), async (client): Promise<Finding> => {
          const account = await client.send(new GetAccountCommand(), bounded());
          const { ProductionAccessEnabled: production, SendingEnabled: sends, SendQuota: quota } = account;
          const subject = subjectOf(region);
          if (production !== true) {
            const detail = 'the account is in the SES sandbox, so users would receive no email';
            const remedy = `request production access in ${region}: SES console, Account dashboard, or aws sesv2 put-account-details`;
            return { subject, verdict: 'fault', detail, remedy };
          }
          if (sends !== true) {
            const remedy = `see the reason in the SES console in ${region}, under Account dashboard`;
            return { subject, verdict: 'fault', detail: 'AWS has paused sending', remedy };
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

function subjectOf(region: string): string {
  return `mail ${region}`;
}

/** Permissions and settings for sending email through SES and reading bounce and complaint notifications. */

import type { Environment, Region } from '../../regions/schema.ts';
import { allowed, type PolicyStatement } from '../machine/policy.ts';
import type { Settings } from '../machine/user-data.ts';
import { bounceQueueName, queueArn } from '../names.ts';

/** Returns the IAM statements for sending email. Returns none if the environment sends to a test inbox (`sink`). */
export function sendsMail(environment: Environment, region: Region): readonly PolicyStatement[] {
  const { name, account, publicZone, mail } = environment;
  if (mail.via === 'sink') return [];
  const sesArnPrefix = `arn:aws:ses:${region.name}:${account}`;
  return [
    allowed(
      ['ses:SendEmail', 'ses:SendRawEmail'],
      [`${sesArnPrefix}:identity/${publicZone.name}`, `${sesArnPrefix}:configuration-set/${name}`],
      {
        StringEquals: { 'ses:FromAddress': mail.sender },
      },
    ),
    allowed(['sqs:ReceiveMessage', 'sqs:DeleteMessage'], [queueArn(environment, region, bounceQueueName(environment))]),
  ];
}

/** Whether the region sends with an SES identity that our stacks did not create. */
export function reusesIdentity({ mail }: Environment, region: Region): boolean {
  return mail.via === 'ses' && (mail.reuseIdentityIn ?? []).includes(region.name);
}

/**
 * Returns the setting that selects this environment's SES configuration set, if the region reuses an identity. Such an
 * identity has a different default configuration set, so its bounces would otherwise not reach the queue.
 */
export function configurationSetSettings(setting: string, environment: Environment, region: Region): Settings {
  return reusesIdentity(environment, region) ? { [setting]: environment.name } : {};
}

/** Permissions and settings for sending email through SES and reading bounce and complaint notifications. */

import type { Environment, Region } from '../../regions/schema.ts';
import type { Settings } from '../instance/user-data.ts';
import { bounceQueueName, queueArn } from '../model/names.ts';
import { allowed, type PolicyStatement } from '../model/policy.ts';

/** Returns the IAM statements for sending email. Returns none if the environment sends to a test inbox (`sink`). */
export function sendsMail(environment: Environment, region: Region): readonly PolicyStatement[] {
  const { name, account, mail } = environment;
  if (mail.via === 'sink') return [];
  const configurationSet = `arn:aws:ses:${region.name}:${account}:configuration-set/${name}`;
  return [
    allowed(['ses:SendEmail', 'ses:SendRawEmail'], [anyIdentity(environment, region), configurationSet], {
      StringEquals: { 'ses:FromAddress': mail.sender },
    }),
    allowed(['sqs:ReceiveMessage', 'sqs:DeleteMessage'], [queueArn(environment, region, bounceQueueName(environment))]),
  ];
}

/** The accepted cdk-nag findings for `sendsMail`. */
export function mailFindings(environment: Environment, region: Region): Readonly<Record<string, string>> {
  if (environment.mail.via === 'sink') return {};
  return {
    [`AwsSolutions-IAM5[Resource::${anyIdentity(environment, region)}]`]:
      "In the sandbox, SES also authorizes against each recipient's identity. A condition limits the sender.",
  };
}

function anyIdentity({ account }: Environment, region: Region): string {
  return `arn:aws:ses:${region.name}:${account}:identity/*`;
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

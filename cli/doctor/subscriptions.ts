/**
 * `picl-idp doctor` check that each region's alarms reach a recipient. SNS deletes a subscription that is not confirmed
 * within 48 hours, and every alarm email has a link that removes it. CloudFormation notices neither.
 */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { physicalIds } from '../aws/deployed-stack.ts';
import { referredId, resourcesOf, type StackResource } from '../topology/assembly.ts';
import { type Check, type CheckContext, checkEach, fault, ok, type Result } from './finding.ts';

export const subscriptionsCheck: Check = {
  name: 'alarm subscriptions',
  run(context) {
    const subject = ({ stack }: StackResource) => `alarm subscription ${stack.region}`;
    const declared = resourcesOf(context.stacks, 'AWS::SNS::Subscription').filter(
      ({ resource }) => resource.Properties?.['Protocol'] === 'email',
    );
    return checkEach(declared, {
      subject,
      find: async (entry) => ({ subject: subject(entry), ...(await checkTopic(context, entry)) }),
    });
  },
};

async function checkTopic({ environment, fix }: CheckContext, { stack, resource }: StackResource): Promise<Result> {
  const { region } = stack;
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  const ids = await withClient(new CloudFormationClient({ region }), (client) => physicalIds(client, stack.name));
  const TopicArn = ids.get(referredId(resource.Properties?.['TopicArn']) ?? '');
  if (TopicArn === undefined) return ok('not deployed yet');
  const { SNS, paginateListSubscriptionsByTopic } = (await import('@aws-sdk/client-sns')).default;
  return withClient(new SNS({ region }), async (client) => {
    for await (const page of paginateListSubscriptionsByTopic({ client }, { TopicArn }, timeoutOptions())) {
      // In place of an ARN, SNS lists `PendingConfirmation` or `Deleted`.
      const confirmed = page.Subscriptions?.find(({ SubscriptionArn }) => SubscriptionArn?.startsWith('arn:'));
      if (confirmed !== undefined) return ok(`a confirmed ${confirmed.Protocol} subscription gets the alarms`);
    }
    const problem = 'alarms reach nobody, because the topic has no confirmed subscription';
    const Endpoint = environment.operatorsMailbox;
    const confirm = `open the link in AWS's email to ${Endpoint} within 48 hours`;
    if (!fix) return fault(problem, `${confirm}; npx picl-idp doctor ${environment.name} --fix sends a new one`);
    await client.subscribe({ TopicArn, Protocol: 'email', Endpoint }, timeoutOptions());
    return fault(
      `${problem}; subscribed again just now`,
      `${confirm}, or the link in its email about the unsubscription`,
    );
  });
}

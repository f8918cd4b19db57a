/** Resource handlers for SNS, SQS and SES. */

import { createHash } from 'node:crypto';
import { items, members, type Properties } from '../../../operator/assembly.ts';
import { among, at, create, documentText, found, type ResourceHandlers, tagsOf } from './resource-handler.ts';

export const MESSAGES: ResourceHandlers = {
  'AWS::SNS::Topic': {
    make: async (site, declared) => {
      const { TopicName: name = site.generatedName(256), Tags: tags, ...rest } = declared;
      const parameters = { Name: name, Attributes: texts(rest), Tags: tagsOf(site, tags) };
      const topic = await create(site, 'sns:CreateTopic', parameters, { id: 'TopicArn' });
      return { ...topic, attributes: { ...topic.attributes, TopicName: name } };
    },
    read: async (ask, { physicalId: TopicArn }) => ({
      ...members((await ask('sns:GetTopicAttributes', { TopicArn }))['Attributes']),
      TopicName: TopicArn.split(':').at(-1) ?? null,
    }),
    taken: async (ask) => items((await ask('sns:ListTopics'))['Topics']).map((one) => String(members(one)['TopicArn'])),
  },
  'AWS::SNS::TopicPolicy': {
    make: async (site, { PolicyDocument: policy, Topics: topics }) => {
      for (const TopicArn of items(topics)) {
        const attribute = { AttributeName: 'Policy', AttributeValue: documentText(policy) };
        await site.call('sns:SetTopicAttributes', { TopicArn, ...attribute });
      }
      return { physicalId: site.generatedName(255), attributes: {} };
    },
    read: async (ask, _, { Topics: topics = null }) => {
      const attributes = (await ask('sns:GetTopicAttributes', { TopicArn: items(topics)[0] }))['Attributes'];
      return { Topics: topics, PolicyDocument: members(attributes)['Policy'] ?? null };
    },
  },
  'AWS::SNS::Subscription': {
    make: (site, declared) =>
      create(site, 'sns:Subscribe', { ...declared, ReturnSubscriptionArn: true }, { id: 'SubscriptionArn' }),
    read: among('sns:ListSubscriptions', 'Subscriptions', 'SubscriptionArn'),
  },
  'AWS::SQS::Queue': {
    make: async (site, declared) => {
      const { QueueName: name = site.generatedName(80), Tags: own, ...rest } = declared;
      const tags = Object.fromEntries(tagsOf(site, own).map(({ Key, Value }) => [Key, Value]));
      const parameters = { QueueName: name, Attributes: texts(rest), tags };
      const queue = await create(site, 'sqs:CreateQueue', parameters, { id: 'QueueUrl' });
      const arn = `arn:aws:sqs:${site.region}:${site.account}:${name}`;
      return { ...queue, attributes: { ...queue.attributes, Arn: arn, QueueName: name } };
    },
    read: async (ask, { physicalId: QueueUrl }) => ({
      ...members((await ask('sqs:GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] }))['Attributes']),
      QueueName: QueueUrl.split('/').at(-1) ?? null,
    }),
    taken: async (ask) => items((await ask('sqs:ListQueues'))['QueueUrls']).map(String),
  },
  'AWS::SQS::QueuePolicy': {
    make: async (site, { PolicyDocument: policy, Queues: queues }) => {
      for (const QueueUrl of items(queues)) {
        await site.call('sqs:SetQueueAttributes', { QueueUrl, Attributes: { Policy: documentText(policy) } });
      }
      return { physicalId: site.generatedName(255), attributes: {} };
    },
    read: async (ask, _, { Queues: queues = null }) => {
      const answer = await ask('sqs:GetQueueAttributes', { QueueUrl: items(queues)[0], AttributeNames: ['All'] });
      return { Queues: queues, PolicyDocument: at(answer, 'Attributes.Policy') ?? null };
    },
  },
  'AWS::SES::ConfigurationSet': {
    make: async (site, { Name: name = site.generatedName(64), ...rest }) => {
      await site.call('sesv2:CreateConfigurationSet', {
        ...rest,
        ConfigurationSetName: name,
        Tags: tagsOf(site, undefined),
      });
      return { physicalId: String(name), attributes: {} };
    },
    read: async (ask, { physicalId: ConfigurationSetName }) => {
      const set = await ask('sesv2:GetConfigurationSet', { ConfigurationSetName });
      return { ...set, Name: set['ConfigurationSetName'] ?? null };
    },
  },
  'AWS::SES::ConfigurationSetEventDestination': {
    make: async (site, declared) => {
      // Moto implements this call only in the SES v1 API, which has the same parameters.
      await site.call('ses:CreateConfigurationSetEventDestination', declared);
      const name = members(declared['EventDestination'])['Name'];
      return { physicalId: `${declared['ConfigurationSetName']}|${name}`, attributes: {} };
    },
    read: async (ask, _, { ConfigurationSetName = null, EventDestination: declared }) => {
      const parameters = { ConfigurationSetName, ConfigurationSetAttributeNames: ['eventDestinations'] };
      const answer = await ask('ses:DescribeConfigurationSet', parameters);
      const destination = found(answer, 'EventDestinations', { Name: members(declared)['Name'] ?? null });
      return destination && { ConfigurationSetName, EventDestination: destination };
    },
  },
  'AWS::SES::EmailIdentity': {
    make: async (site, declared) => {
      const { ConfigurationSetAttributes: set, DkimSigningAttributes: signing, EmailIdentity: name } = declared;
      await site.call('sesv2:CreateEmailIdentity', {
        EmailIdentity: name,
        ConfigurationSetName: members(set)['ConfigurationSetName'],
        DkimSigningAttributes: signing,
        Tags: tagsOf(site, undefined),
      });
      return { physicalId: String(name), attributes: dkimRecords(String(name), site.region) };
    },
    read: async (ask, { physicalId: EmailIdentity }) => {
      const identity = await ask('sesv2:GetEmailIdentity', { EmailIdentity });
      const set = { ConfigurationSetName: identity['ConfigurationSetName'] ?? null };
      return { ...identity, EmailIdentity, ConfigurationSetAttributes: set };
    },
    writeOnly: ['NextSigningKeyLength'],
  },
};

/** Converts attribute values to strings, as SNS and SQS require. */
function texts(properties: Properties): Properties {
  return Object.fromEntries(
    Object.entries(properties).map(([name, value]) => [
      name,
      typeof value === 'object' ? JSON.stringify(value) : String(value),
    ]),
  );
}

/** Returns the three DKIM records. Moto provides no tokens, so these are fakes of the real length. */
function dkimRecords(domain: string, region: string): Properties {
  const tokens = [1, 2, 3].map((number) =>
    createHash('sha256').update(`${region} ${domain} ${number}`).digest('hex').slice(0, 32),
  );
  return Object.fromEntries(
    tokens.flatMap((token, index) => [
      [`DkimDNSTokenName${index + 1}`, `${token}._domainkey.${domain}`],
      [`DkimDNSTokenValue${index + 1}`, `${token}.dkim.amazonses.com`],
    ]),
  );
}

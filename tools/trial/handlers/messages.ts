/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * SNS, SQS and SES resources.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them. `taken` lists the physical IDs already in use.
 */

import { createHash } from 'node:crypto';
import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import {
  callForResource,
  findInList,
  type ResourceHandlers,
  readFromList,
  toJsonString,
  valueAtPath,
  withStackTags,
} from './resource-handler.ts';

export const MESSAGING_HANDLERS: ResourceHandlers = {
  'AWS::SNS::Topic': {
    create: async (context, declared) => {
      const { TopicName: name = context.generatedName(256), Tags: tags, ...rest } = declared;
      const parameters = { Name: name, Attributes: stringifyAttributes(rest), Tags: withStackTags(context, tags) };
      const topic = await callForResource(context, 'sns:CreateTopic', parameters, { id: 'TopicArn' });
      return { ...topic, attributes: { ...topic.attributes, TopicName: name } };
    },
    read: async (query, { physicalId: TopicArn }) => ({
      ...asObject((await query('sns:GetTopicAttributes', { TopicArn }))['Attributes']),
      TopicName: TopicArn.split(':').at(-1) ?? null,
    }),
    taken: async (query) =>
      asArray((await query('sns:ListTopics'))['Topics']).map((topic) => String(asObject(topic)['TopicArn'])),
  },
  'AWS::SNS::TopicPolicy': {
    create: async (context, { PolicyDocument: policy, Topics: topics }) => {
      for (const TopicArn of asArray(topics)) {
        const attribute = { AttributeName: 'Policy', AttributeValue: toJsonString(policy) };
        await context.call('sns:SetTopicAttributes', { TopicArn, ...attribute });
      }
      return { physicalId: context.generatedName(255), attributes: {} };
    },
    read: async (query, _, { Topics: topics = null }) => {
      const attributes = (await query('sns:GetTopicAttributes', { TopicArn: asArray(topics)[0] }))['Attributes'];
      return { Topics: topics, PolicyDocument: asObject(attributes)['Policy'] ?? null };
    },
  },
  'AWS::SNS::Subscription': {
    create: (context, declared) =>
      callForResource(
        context,
        'sns:Subscribe',
        { ...declared, ReturnSubscriptionArn: true },
        { id: 'SubscriptionArn' },
      ),
    read: readFromList('sns:ListSubscriptions', 'Subscriptions', 'SubscriptionArn'),
  },
  'AWS::SQS::Queue': {
    create: async (context, declared) => {
      const { QueueName: name = context.generatedName(80), Tags: declaredTags, ...rest } = declared;
      const tags = Object.fromEntries(withStackTags(context, declaredTags).map(({ Key, Value }) => [Key, Value]));
      const parameters = { QueueName: name, Attributes: stringifyAttributes(rest), tags };
      const queue = await callForResource(context, 'sqs:CreateQueue', parameters, { id: 'QueueUrl' });
      const arn = `arn:aws:sqs:${context.region}:${context.account}:${name}`;
      return { ...queue, attributes: { ...queue.attributes, Arn: arn, QueueName: name } };
    },
    read: async (query, { physicalId: QueueUrl }) => ({
      ...asObject((await query('sqs:GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] }))['Attributes']),
      QueueName: QueueUrl.split('/').at(-1) ?? null,
    }),
    taken: async (query) => asArray((await query('sqs:ListQueues'))['QueueUrls']).map(String),
  },
  'AWS::SQS::QueuePolicy': {
    create: async (context, { PolicyDocument: policy, Queues: queues }) => {
      for (const QueueUrl of asArray(queues)) {
        await context.call('sqs:SetQueueAttributes', { QueueUrl, Attributes: { Policy: toJsonString(policy) } });
      }
      return { physicalId: context.generatedName(255), attributes: {} };
    },
    read: async (query, _, { Queues: queues = null }) => {
      const response = await query('sqs:GetQueueAttributes', { QueueUrl: asArray(queues)[0], AttributeNames: ['All'] });
      return { Queues: queues, PolicyDocument: valueAtPath(response, 'Attributes.Policy') ?? null };
    },
  },
  'AWS::SES::ConfigurationSet': {
    create: async (context, { Name: name = context.generatedName(64), ...rest }) => {
      await context.call('sesv2:CreateConfigurationSet', {
        ...rest,
        ConfigurationSetName: name,
        Tags: withStackTags(context, undefined),
      });
      return { physicalId: String(name), attributes: {} };
    },
    read: async (query, { physicalId: ConfigurationSetName }) => {
      const configurationSet = await query('sesv2:GetConfigurationSet', { ConfigurationSetName });
      return { ...configurationSet, Name: configurationSet['ConfigurationSetName'] ?? null };
    },
  },
  'AWS::SES::ConfigurationSetEventDestination': {
    create: async (context, declared) => {
      // Moto implements this call only in the SES v1 API, which has the same parameters.
      await context.call('ses:CreateConfigurationSetEventDestination', declared);
      const name = asObject(declared['EventDestination'])['Name'];
      return { physicalId: `${declared['ConfigurationSetName']}|${name}`, attributes: {} };
    },
    read: async (query, _, { ConfigurationSetName = null, EventDestination: declared }) => {
      const parameters = { ConfigurationSetName, ConfigurationSetAttributeNames: ['eventDestinations'] };
      const response = await query('ses:DescribeConfigurationSet', parameters);
      const destination = findInList(response, 'EventDestinations', { Name: asObject(declared)['Name'] ?? null });
      return destination && { ConfigurationSetName, EventDestination: destination };
    },
  },
  'AWS::SES::EmailIdentity': {
    create: async (context, declared) => {
      const {
        ConfigurationSetAttributes: configurationSet,
        DkimSigningAttributes: signing,
        EmailIdentity: name,
      } = declared;
      await context.call('sesv2:CreateEmailIdentity', {
        EmailIdentity: name,
        ConfigurationSetName: asObject(configurationSet)['ConfigurationSetName'],
        DkimSigningAttributes: signing,
        Tags: withStackTags(context, undefined),
      });
      return { physicalId: String(name), attributes: dkimRecords(String(name), context.region) };
    },
    read: async (query, { physicalId: EmailIdentity }) => {
      const identity = await query('sesv2:GetEmailIdentity', { EmailIdentity });
      const configurationSet = { ConfigurationSetName: identity['ConfigurationSetName'] ?? null };
      return { ...identity, EmailIdentity, ConfigurationSetAttributes: configurationSet };
    },
    writeOnly: ['NextSigningKeyLength'],
  },
};

/** Converts attribute values to strings, as SNS and SQS require. */
function stringifyAttributes(properties: Properties): Properties {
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

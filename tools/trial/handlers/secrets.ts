/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * Secrets Manager secrets and KMS keys.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asObject } from '../../../cli/topology/assembly.ts';
import {
  callForResource,
  type ResourceHandlers,
  readFromList,
  toJsonString,
  withStackTags,
} from './resource-handler.ts';

export const SECRET_HANDLERS: ResourceHandlers = {
  'AWS::SecretsManager::Secret': {
    create: async (context, declared) => {
      const { ReplicaRegions: replicas, ...rest } = declared;
      const parameters = {
        Name: context.generatedName(255),
        ...rest,
        AddReplicaRegions: replicas,
        Tags: withStackTags(context, rest['Tags']),
      };
      const secret = await callForResource(context, 'secretsmanager:CreateSecret', parameters, { id: 'ARN' });
      return { ...secret, attributes: { ...secret.attributes, Id: secret.physicalId } };
    },
    read: async (query, { physicalId: SecretId }) => {
      const secret = await query('secretsmanager:DescribeSecret', { SecretId });
      return { ...secret, ReplicaRegions: secret['ReplicationStatus'] ?? null };
    },
  },
  'AWS::SecretsManager::ResourcePolicy': {
    create: async (context, declared) => {
      await context.call('secretsmanager:PutResourcePolicy', {
        ...declared,
        ResourcePolicy: toJsonString(declared['ResourcePolicy']),
      });
      return { physicalId: String(declared['SecretId']), attributes: {} };
    },
    read: async (query, { physicalId: SecretId }) => {
      const { ARN = null, ResourcePolicy = null } = await query('secretsmanager:GetResourcePolicy', { SecretId });
      return { SecretId: ARN, ResourcePolicy };
    },
    writeOnly: ['BlockPublicPolicy'],
  },
  'AWS::KMS::Key': {
    create: async (context, declared) => {
      const {
        KeyPolicy: policy,
        EnableKeyRotation: enableRotation,
        PendingWindowInDays: _,
        Tags: tags,
        ...rest
      } = declared;
      const parameters = {
        ...rest,
        Policy: toJsonString(policy),
        Tags: withStackTags(context, tags).map(({ Key, Value }) => ({ TagKey: Key, TagValue: Value })),
      };
      const key = await callForResource(context, 'kms:CreateKey', parameters, {
        responsePath: 'KeyMetadata',
        id: 'KeyId',
      });
      if (enableRotation === true) await context.call('kms:EnableKeyRotation', { KeyId: key.physicalId });
      return key;
    },
    read: async (query, { physicalId: KeyId }) => ({
      ...asObject((await query('kms:DescribeKey', { KeyId }))['KeyMetadata']),
      EnableKeyRotation: (await query('kms:GetKeyRotationStatus', { KeyId }))['KeyRotationEnabled'] ?? null,
      KeyPolicy: (await query('kms:GetKeyPolicy', { KeyId, PolicyName: 'default' }))['Policy'] ?? null,
    }),
    // This property is used only when the key is deleted.
    writeOnly: ['PendingWindowInDays'],
  },
  'AWS::KMS::Alias': {
    create: async (context, declared) => {
      await context.call('kms:CreateAlias', declared);
      return { physicalId: String(declared['AliasName']), attributes: {} };
    },
    read: readFromList('kms:ListAliases', 'Aliases', 'AliasName'),
  },
};

/** Resource handlers for Secrets Manager secrets and KMS keys. */

import { members } from '../../../operator/assembly.ts';
import { among, create, documentText, type ResourceHandlers, tagsOf } from './resource-handler.ts';

export const SECRETS: ResourceHandlers = {
  'AWS::SecretsManager::Secret': {
    make: async (site, declared) => {
      const { ReplicaRegions: replicas, ...rest } = declared;
      const parameters = {
        Name: site.generatedName(255),
        ...rest,
        AddReplicaRegions: replicas,
        Tags: tagsOf(site, rest['Tags']),
      };
      const secret = await create(site, 'secretsmanager:CreateSecret', parameters, { id: 'ARN' });
      return { ...secret, attributes: { ...secret.attributes, Id: secret.physicalId } };
    },
    read: async (ask, { physicalId: SecretId }) => {
      const secret = await ask('secretsmanager:DescribeSecret', { SecretId });
      return { ...secret, ReplicaRegions: secret['ReplicationStatus'] ?? null };
    },
  },
  'AWS::KMS::Key': {
    make: async (site, declared) => {
      const { KeyPolicy: policy, EnableKeyRotation: rotated, PendingWindowInDays: _, Tags: tags, ...rest } = declared;
      const parameters = {
        ...rest,
        Policy: documentText(policy),
        Tags: tagsOf(site, tags).map(({ Key, Value }) => ({ TagKey: Key, TagValue: Value })),
      };
      const key = await create(site, 'kms:CreateKey', parameters, { answer: 'KeyMetadata', id: 'KeyId' });
      if (rotated === true) await site.call('kms:EnableKeyRotation', { KeyId: key.physicalId });
      return key;
    },
    read: async (ask, { physicalId: KeyId }) => ({
      ...members((await ask('kms:DescribeKey', { KeyId }))['KeyMetadata']),
      EnableKeyRotation: (await ask('kms:GetKeyRotationStatus', { KeyId }))['KeyRotationEnabled'] ?? null,
      KeyPolicy: (await ask('kms:GetKeyPolicy', { KeyId, PolicyName: 'default' }))['Policy'] ?? null,
    }),
    // This property is used only when the key is deleted.
    writeOnly: ['PendingWindowInDays'],
  },
  'AWS::KMS::Alias': {
    make: async (site, declared) => {
      await site.call('kms:CreateAlias', declared);
      return { physicalId: String(declared['AliasName']), attributes: {} };
    },
    read: among('kms:ListAliases', 'Aliases', 'AliasName'),
  },
};

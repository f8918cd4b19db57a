/** Secrets Manager as `keys` needs it: what has a value, the first value of a secret and later ones, and what has reached other regions. */

import { createHash } from 'node:crypto';
import type { DescribeSecretCommandOutput, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import type * as z from 'zod';
import { bounded, failed } from '../../app/operator/aws.ts';
import type { DeclaredSecret } from './declared-secrets.ts';

export interface SecretState {
  readonly arn: string;
  /** The version that machines read; undefined while the secret has no value. */
  readonly currentVersion: string | undefined;
}

export interface ReplicaState {
  readonly region: string;
  readonly state: 'in-sync' | 'waiting' | 'failed';
  /** The replica's status, in the words of AWS. */
  readonly detail: string;
}

export interface SecretStore {
  /** Undefined when the secret does not exist, or is scheduled for deletion. */
  stateOf(secret: DeclaredSecret): Promise<SecretState | undefined>;
  /** Gives a secret its first value. Of any number of callers racing, exactly one gets `made`; the others' values are dropped. */
  putFirst(secret: DeclaredSecret, arn: string, value: unknown): Promise<'made' | 'there'>;
  /** Gives a secret another value. The one before stays as its previous version. */
  replace(secret: DeclaredSecret, value: unknown): Promise<void>;
  /** As `replace`, unless the secret has another version than `version` by now. Of several callers at once, exactly one gets `made`. */
  replaceVersion(secret: DeclaredSecret, version: string, value: unknown): Promise<'made' | 'there'>;
  /** @throws Error that names the secret, never its value. */
  read<Schema extends z.ZodType>(secret: DeclaredSecret, schema: Schema): Promise<z.infer<Schema>>;
  /**
   * As `read`, the value before the newest one.
   * @param at in ms: the value of that time in its place, if it was replaced since. AWS keeps the last hundred.
   * @returns undefined when there is none.
   */
  readPrevious<Schema extends z.ZodType>(
    secret: DeclaredSecret,
    schema: Schema,
    at?: number,
  ): Promise<z.infer<Schema> | undefined>;
  /** When a secret got its newest value, in ms since 1970. */
  changedAt(secret: DeclaredSecret): Promise<number>;
  replicasOf(secret: DeclaredSecret): Promise<readonly ReplicaState[]>;
  /** Replicates a secret again to a region where that failed. */
  replicateAgain(secret: DeclaredSecret, region: string): Promise<void>;
  close(): void;
}

/** Labels of Secrets Manager: it gives them to the newest version and to the one before. */
const CURRENT = 'AWSCURRENT';
const PREVIOUS = 'AWSPREVIOUS';
const ATTEMPTS_MAX = 5;

export async function openSecretStore(): Promise<SecretStore> {
  const { default: sdk } = await import('@aws-sdk/client-secrets-manager');
  const clients = new Map<string, SecretsManagerClient>();
  const clientFor = (region: string) => {
    const known = clients.get(region);
    if (known !== undefined) return known;
    const client = new sdk.SecretsManagerClient({ region, maxAttempts: ATTEMPTS_MAX });
    clients.set(region, client);
    return client;
  };
  const describe = async (name: string, region: string) => {
    try {
      return await clientFor(region).send(new sdk.DescribeSecretCommand({ SecretId: name }), bounded());
    } catch (cause) {
      if (cause instanceof sdk.ResourceNotFoundException) return undefined;
      throw failed(`secret ${name} in ${region} cannot be asked for`, cause);
    }
  };
  const get = ({ name, region }: DeclaredSecret) =>
    clientFor(region)
      .send(new sdk.GetSecretValueCommand({ SecretId: name }), bounded())
      .catch((cause: unknown) => {
        throw failed(`secret ${name} in ${region} cannot be read`, cause);
      });
  /** Every caller names the version alike: AWS accepts one value for a version and refuses any other. */
  const putOnce = async (
    { name, region }: DeclaredSecret,
    { id, version, value }: { readonly id: string; readonly version: string; readonly value: unknown },
  ) => {
    const put = new sdk.PutSecretValueCommand({
      SecretId: id,
      SecretString: JSON.stringify(value),
      ClientRequestToken: version,
    });
    try {
      await clientFor(region).send(put, bounded());
      return 'made' as const;
    } catch (cause) {
      // The version is there with another value: somebody else's run was first.
      if (cause instanceof sdk.ResourceExistsException) return 'there' as const;
      throw failed(`secret ${name} in ${region} cannot be given its value`, cause);
    }
  };
  return {
    async stateOf({ name, region }) {
      const described = await describe(name, region);
      if (described?.ARN === undefined || described.DeletedDate !== undefined) return undefined;
      return { arn: described.ARN, currentVersion: currentVersionOf(described) };
    },

    putFirst: (secret, arn, value) => putOnce(secret, { id: arn, version: hashOf(`first value of ${arn}`), value }),
    replaceVersion: (secret, version, value) =>
      putOnce(secret, { id: secret.name, version: hashOf(`value after ${version}`), value }),

    async replace({ name, region }, value) {
      const put = new sdk.PutSecretValueCommand({ SecretId: name, SecretString: JSON.stringify(value) });
      await clientFor(region)
        .send(put, bounded())
        .catch((cause: unknown) => {
          throw failed(`secret ${name} in ${region} cannot be given its value`, cause);
        });
    },

    read: async (secret, schema) => parseValue(secret.name, (await get(secret)).SecretString, schema),
    changedAt: async (secret) => (await get(secret)).CreatedDate?.getTime() ?? 0,

    async readPrevious({ name, region }, schema, at) {
      const id = at === undefined ? undefined : await replacedVersion(clientFor(region), { name, at });
      const version = id === undefined ? { VersionStage: PREVIOUS } : { VersionId: id };
      const before = new sdk.GetSecretValueCommand({ SecretId: name, ...version });
      const found = await clientFor(region)
        .send(before, bounded())
        .catch((cause: unknown) => {
          if (cause instanceof sdk.ResourceNotFoundException) return undefined;
          throw failed(`what secret ${name} in ${region} had before cannot be read`, cause);
        });
      return found === undefined ? undefined : parseValue(name, found.SecretString, schema);
    },

    async replicasOf(secret) {
      const here = await describe(secret.name, secret.region);
      return Promise.all(
        secret.replicaRegions.map(async (region): Promise<ReplicaState> => {
          const status = here?.ReplicationStatus?.findLast(({ Region: of }) => of === region);
          const detail = status?.StatusMessage ?? status?.Status ?? 'AWS knows of no such replica';
          if (status?.Status === 'Failed') return { region, state: 'failed', detail };
          if (status?.Status !== 'InSync') return { region, state: 'waiting', detail };
          // The replica itself is read, as a machine of its region would do.
          const there = await describe(secret.name, region);
          const same = there !== undefined && currentVersionOf(there) === (here && currentVersionOf(here));
          return { region, state: same ? 'in-sync' : 'waiting', detail };
        }),
      );
    },

    async replicateAgain({ name, region }, replicaRegion) {
      const again = new sdk.ReplicateSecretToRegionsCommand({
        SecretId: name,
        AddReplicaRegions: [{ Region: replicaRegion }],
      });
      await clientFor(region)
        .send(again, bounded())
        .catch((cause: unknown) => {
          throw failed(`secret ${name} cannot be copied to ${replicaRegion}`, cause);
        });
    },

    close() {
      for (const client of clients.values()) client.destroy();
    },
  };
}

/** The version that a secret had at a time in ms, unless it still has that one. */
async function replacedVersion(
  client: SecretsManagerClient,
  { name, at }: { readonly name: string; readonly at: number },
): Promise<string | undefined> {
  const { ListSecretVersionIdsCommand } = (await import('@aws-sdk/client-secrets-manager')).default;
  const list = new ListSecretVersionIdsCommand({ SecretId: name, IncludeDeprecated: true, MaxResults: 100 });
  const { Versions: versions = [] } = await client.send(list, bounded()).catch((cause: unknown) => {
    throw failed(`versions of secret ${name} cannot be listed`, cause);
  });
  const [then] = versions
    .filter(({ CreatedDate: madeAt }) => Number(madeAt) <= at)
    .sort((one, other) => Number(other.CreatedDate) - Number(one.CreatedDate));
  return then?.VersionStages?.includes(CURRENT) === true ? undefined : then?.VersionId;
}

function currentVersionOf({ VersionIdsToStages: versions }: DescribeSecretCommandOutput): string | undefined {
  return Object.entries(versions ?? {}).find(([, stages]) => stages.includes(CURRENT))?.[0];
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

function parseValue<Schema extends z.ZodType>(name: string, text: string | undefined, schema: Schema): z.infer<Schema> {
  const parsed = schema.safeParse(parseJson(text ?? ''));
  if (parsed.success) return parsed.data;
  const members = parsed.error.issues.map(({ path, code }) => `${path.join('.') || 'the whole'} (${code})`);
  throw new Error(`secret ${name} has not the shape it must have: ${members.join(', ')}`);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Not passed on as cause: a JSON error quotes the text.
    return undefined;
  }
}

/** The `SecretStore` interface that the `keys` commands use, and its Secrets Manager implementation. */

import { createHash } from 'node:crypto';
import type {
  DescribeSecretCommandOutput,
  SecretsManagerClient,
  SecretVersionsListEntry,
} from '@aws-sdk/client-secrets-manager';
import type * as z from 'zod';
import { timeoutOptions, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import { tryParseJson } from '../../../app/platform/text/json-depth.ts';
import type { DeclaredSecret } from './declared-secrets.ts';

export interface SecretState {
  readonly arn: string;
  /** The id of the `AWSCURRENT` version, or undefined if the secret has no value. */
  readonly currentVersion: string | undefined;
}

export interface ReplicaState {
  readonly region: string;
  readonly state: 'in-sync' | 'waiting' | 'failed';
  /** The replication status message from AWS. */
  readonly detail: string;
}

export interface SecretStore {
  /** Undefined when the secret does not exist, or is scheduled for deletion. */
  stateOf(secret: DeclaredSecret): Promise<SecretState | undefined>;
  /**
   * Stores the initial value. If callers race, exactly one gets `made` (stored). The others get `there` (a value
   * already exists), and their values are discarded.
   */
  putFirst(secret: DeclaredSecret, arn: string, value: unknown): Promise<'made' | 'there'>;
  /** Stores a new value. The old value becomes the previous version. */
  replace(secret: DeclaredSecret, value: unknown): Promise<void>;
  /** Like `replace`, but only if `version` is still current. If callers race, exactly one gets `made`. */
  replaceVersion(secret: DeclaredSecret, version: string, value: unknown): Promise<'made' | 'there'>;
  /** @throws Error that includes the secret's name but never its value. */
  read<Schema extends z.ZodType>(secret: DeclaredSecret, schema: Schema): Promise<z.infer<Schema>>;
  /**
   * Reads the previous value.
   * @param at a time in epoch ms. If the value that was current at this time has since been replaced, that value is
   * read instead. AWS keeps the last 100 versions.
   * @returns undefined if there is no previous value.
   */
  readPrevious<Schema extends z.ZodType>(
    secret: DeclaredSecret,
    schema: Schema,
    at?: number,
  ): Promise<z.infer<Schema> | undefined>;
  /** Returns the creation time of the current version, in epoch ms. */
  changedAt(secret: DeclaredSecret): Promise<number>;
  replicasOf(secret: DeclaredSecret): Promise<readonly ReplicaState[]>;
  /** Retries a failed replication to a region. */
  retryReplication(secret: DeclaredSecret, region: string): Promise<void>;
  close(): void;
}

/** Secrets Manager's staging labels. */
const CURRENT = 'AWSCURRENT';
const PREVIOUS = 'AWSPREVIOUS';
const ATTEMPTS_MAX = 5;

export async function openSecretStore(): Promise<SecretStore> {
  const { default: sdk } = await import('@aws-sdk/client-secrets-manager');
  const clients = new Map<string, SecretsManagerClient>();
  const clientFor = (region: string) =>
    clients.getOrInsertComputed(region, () => new sdk.SecretsManagerClient({ region, maxAttempts: ATTEMPTS_MAX }));
  const describe = async (name: string, region: string) => {
    try {
      return await clientFor(region).send(new sdk.DescribeSecretCommand({ SecretId: name }), timeoutOptions());
    } catch (cause) {
      if (cause instanceof sdk.ResourceNotFoundException) return undefined;
      throw wrapAwsError(`cannot describe secret ${name} in ${region}`, cause);
    }
  };
  const get = ({ name, region }: DeclaredSecret) =>
    clientFor(region)
      .send(new sdk.GetSecretValueCommand({ SecretId: name }), timeoutOptions())
      .catch((cause: unknown) => {
        throw wrapAwsError(`secret ${name} in ${region} cannot be read`, cause);
      });
  /**
   * Stores a value so that only one of several racing callers succeeds. All callers derive the same version id, and AWS
   * accepts only one value per version id.
   */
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
      await clientFor(region).send(put, timeoutOptions());
      return 'made' as const;
    } catch (cause) {
      // A concurrent run has already stored a different value under this version id.
      if (cause instanceof sdk.ResourceExistsException) return 'there' as const;
      throw wrapAwsError(`cannot write secret ${name} in ${region}`, cause);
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
        .send(put, timeoutOptions())
        .catch((cause: unknown) => {
          throw wrapAwsError(`cannot write secret ${name} in ${region}`, cause);
        });
    },

    read: async (secret, schema) => parseValue(secret.name, (await get(secret)).SecretString, schema),
    changedAt: async (secret) => (await get(secret)).CreatedDate?.getTime() ?? 0,

    async readPrevious({ name, region }, schema, at) {
      const id = at === undefined ? undefined : await findReplacedVersion(clientFor(region), { name, at });
      const version = id === undefined ? { VersionStage: PREVIOUS } : { VersionId: id };
      const getCommand = new sdk.GetSecretValueCommand({ SecretId: name, ...version });
      const response = await clientFor(region)
        .send(getCommand, timeoutOptions())
        .catch((cause: unknown) => {
          if (cause instanceof sdk.ResourceNotFoundException) return undefined;
          throw wrapAwsError(`cannot read the previous version of secret ${name} in ${region}`, cause);
        });
      return response === undefined ? undefined : parseValue(name, response.SecretString, schema);
    },

    async replicasOf(secret) {
      const primary = await describe(secret.name, secret.region);
      return Promise.all(
        secret.replicaRegions.map(async (region): Promise<ReplicaState> => {
          const status = primary?.ReplicationStatus?.findLast(({ Region: statusRegion }) => statusRegion === region);
          const detail = status?.StatusMessage ?? status?.Status ?? 'the replica does not exist';
          if (status?.Status === 'Failed') return { region, state: 'failed', detail };
          if (status?.Status !== 'InSync') return { region, state: 'waiting', detail };
          // Confirm against the replica itself, which instances in that region read.
          const replica = await describe(secret.name, region);
          const hasSameVersion =
            replica !== undefined && currentVersionOf(replica) === (primary && currentVersionOf(primary));
          return { region, state: hasSameVersion ? 'in-sync' : 'waiting', detail };
        }),
      );
    },

    async retryReplication({ name, region }, replicaRegion) {
      const replicateCommand = new sdk.ReplicateSecretToRegionsCommand({
        SecretId: name,
        AddReplicaRegions: [{ Region: replicaRegion }],
      });
      await clientFor(region)
        .send(replicateCommand, timeoutOptions())
        .catch((cause: unknown) => {
          throw wrapAwsError(`cannot replicate secret ${name} to ${replicaRegion}`, cause);
        });
    },

    close() {
      for (const client of clients.values()) client.destroy();
    },
  };
}

/** Returns the id of the version that was current at `at` (epoch ms), or undefined if it is still current. */
async function findReplacedVersion(
  client: SecretsManagerClient,
  { name, at }: { readonly name: string; readonly at: number },
): Promise<string | undefined> {
  const { paginateListSecretVersionIds } = (await import('@aws-sdk/client-secrets-manager')).default;
  const versions: SecretVersionsListEntry[] = [];
  try {
    const request = { SecretId: name, IncludeDeprecated: true };
    for await (const page of paginateListSecretVersionIds({ client }, request, timeoutOptions()))
      versions.push(...(page.Versions ?? []));
  } catch (cause) {
    throw wrapAwsError(`versions of secret ${name} cannot be listed`, cause);
  }
  const [versionAtTime] = versions
    .filter(({ CreatedDate: createdAt }) => Number(createdAt) <= at)
    .sort((left, right) => Number(right.CreatedDate) - Number(left.CreatedDate));
  return versionAtTime?.VersionStages?.includes(CURRENT) === true ? undefined : versionAtTime?.VersionId;
}

function currentVersionOf({ VersionIdsToStages: versions }: DescribeSecretCommandOutput): string | undefined {
  return Object.entries(versions ?? {}).find(([, stages]) => stages.includes(CURRENT))?.[0];
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

function parseValue<Schema extends z.ZodType>(name: string, text: string | undefined, schema: Schema): z.infer<Schema> {
  const parsed = schema.safeParse(tryParseJson(text ?? ''));
  if (parsed.success) return parsed.data;
  const fields = parsed.error.issues.map(({ path, code }) => `${path.join('.') || '(root)'} (${code})`);
  throw new Error(`secret ${name} has invalid fields: ${fields.join(', ')}`);
}

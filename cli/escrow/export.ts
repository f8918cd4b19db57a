/** Runs `picl-idp escrow export`, and records in Parameter Store what it exported, so that `doctor` can tell its age. */

import { hash } from 'node:crypto';
import { SSM } from '@aws-sdk/client-ssm';
import * as z from 'zod';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import type { Output } from '../../app/platform/terminal/output.ts';
import { tryParseJson } from '../../app/platform/text/json-depth.ts';
import { IDENTITY_SECRETS } from '../../app/store-move/identity.ts';
import { idpKeysInKms, primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { readParameter } from '../aws/ssm-parameter.ts';
import { writeEscrowFile } from './file.ts';
import { openSecretHolder } from './open.ts';

export const ESCROW_SETUP =
  'run npx picl-idp escrow keygen, and set backups.escrowKey (docs/operations/disaster-recovery.md)';

const recordSchema = z.object({
  exportedAt: z.string(),
  publicKey: z.string(),
  /** The digest of each exported version. */
  digests: z.array(z.string()),
});
type ExportRecord = z.infer<typeof recordSchema>;

const recordName = ({ name }: Environment) => `/picl-idp/${name}/escrow`;

/** Short enough for 350 secrets to fit into a standard parameter. */
export function digestOf(name: string, version: string): string {
  return hash('sha256', `${name} ${version}`, 'base64url').slice(0, 8);
}

export async function readExportRecord(environment: Environment): Promise<ExportRecord | undefined> {
  const text = await readParameter(primaryRegion(environment).name, recordName(environment));
  return recordSchema.safeParse(tryParseJson(text ?? '')).data;
}

export async function exportSecrets(
  environment: Environment,
  { file, json }: { readonly file: string; readonly json: boolean },
  output: Output,
): Promise<void> {
  const { name, accountsName: host } = environment;
  const publicKey = environment.backups?.escrowKey;
  if (publicKey === undefined) throw new Error(`${name} has no escrow key: ${ESCROW_SETUP}`);
  using cleanup = new DisposableStack();
  const holder = await openSecretHolder(environment, cleanup);
  // Versions first: if a secret is rotated meanwhile, `doctor` then asks for another export.
  const versions = await holder.versions();
  const values = await holder.read();
  const isUsable = (secret: string) => {
    const schema = IDENTITY_SECRETS.find((identity) => identity.name === secret)?.schema;
    const value = values.get(secret) ?? null;
    return value !== null && schema?.safeParse(value).success !== false;
  };
  const unusable = holder.names.filter((secret) => !isUsable(secret));
  if (unusable.length > 0)
    throw new Error(
      `nothing was exported, because these secrets are missing or damaged: ${unusable.join(', ')}. Deploy ${name} first, or import an earlier export`,
    );
  const exportedAt = new Date().toISOString();
  const secrets = Object.fromEntries(values);
  await writeEscrowFile(file, { format: 1, environment: name, host, exportedAt, secrets }, publicKey);
  const digests = [...versions].map(([secret, version]) => digestOf(secret, version));
  await writeExportRecord(environment, { exportedAt, publicKey, digests });
  const kmsKeys = idpKeysInKms(environment);
  if (json) return output.log(JSON.stringify({ environment: name, file, exportedAt, secrets: holder.names, kmsKeys }));
  output.log(`${name}: exported ${values.size} secrets to ${file}. Keep the file outside this AWS account.`);
  const signingKeys = kmsKeys.length === 0 ? '' : `the signing keys ${kmsKeys.join(', ')}, and `;
  output.log(
    `KMS cannot export ${signingKeys}the keys that encrypt backups: see docs/operations/disaster-recovery.md.`,
  );
}

async function writeExportRecord(environment: Environment, record: ExportRecord): Promise<void> {
  const Name = recordName(environment);
  await withClient(new SSM({ region: primaryRegion(environment).name }), (ssm) =>
    ssm.putParameter({ Name, Value: JSON.stringify(record), Type: 'String', Overwrite: true }, timeoutOptions()),
  ).catch((cause: unknown) => {
    throw wrapAwsError(`the file is complete, but doctor will not know of it: cannot write ${Name}`, cause);
  });
}

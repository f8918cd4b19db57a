/**
 * Fake instance credentials for a rehearsal (the local emulation of AWS). The access key ID encodes the instance ID, so
 * a signed request identifies its instance.
 */

import type { RunningInstance } from '../types.ts';

const KEY_PREFIX = 'ASIA';
const LIFETIME_MS = 6 * 3_600_000;

export interface InstanceCredentials {
  readonly AccessKeyId: string;
  readonly SecretAccessKey: string;
  readonly Token: string;
  readonly Expiration: string;
}

/** Signatures are not verified, so the secret key can be predictable. */
export function createInstanceCredentials(
  { instanceId }: Pick<RunningInstance, 'instanceId'>,
  now: number,
): InstanceCredentials {
  return {
    AccessKeyId: accessKeyOf(instanceId),
    SecretAccessKey: `secret-of-${instanceId}`,
    Token: `token-of-${instanceId}`,
    Expiration: formatTimestamp(now + LIFETIME_MS),
  };
}

/** Returns the instance that owns an access key, or undefined for an operator's key. */
export function findInstanceByAccessKey(
  instances: readonly RunningInstance[],
  accessKeyId: string | undefined,
): RunningInstance | undefined {
  return instances.find(({ instanceId }) => accessKeyOf(instanceId) === accessKeyId);
}

/** Formats a timestamp as the instance metadata service does. */
export function formatTimestamp(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19)}Z`;
}

function accessKeyOf(instanceId: string): string {
  return KEY_PREFIX + instanceId.replace('i-', '').toUpperCase();
}

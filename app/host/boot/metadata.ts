/** A client for the EC2 instance metadata service (IMDS). */

import { retry } from '../../platform/concurrency/waiting.ts';
import type { Environment } from '../../platform/settings/config.ts';
import { AttachError } from './attach-error.ts';

/** The default endpoint. AWS_EC2_METADATA_SERVICE_ENDPOINT overrides it, as in the AWS SDK. */
const METADATA_URL = 'http://169.254.169.254';
const METADATA_TIMEOUT_MS = 5000;
/** On a busy instance, loading the HTTP client can use up the first attempt's time. */
const ATTEMPTS_MAX = 3;
const TOKEN_TTL_SECONDS = '60';

export interface InstanceIdentity {
  readonly instanceId: string;
  /** The Availability Zone, for example us-east-1a. The instance looks for its volume there. */
  readonly zone: string;
}

/**
 * Reads this instance's ID and zone.
 * @throws AttachError METADATA_UNAVAILABLE.
 */
export async function readInstanceIdentity(environment: Environment): Promise<InstanceIdentity> {
  const read = await openMetadata(environment);
  const readRequired = async (name: string) => {
    const value = await read(name);
    if (value === undefined) throw unavailable(`no value for ${name}`);
    return value;
  };
  const [instanceId, zone] = await Promise.all([
    readRequired('instance-id'),
    readRequired('placement/availability-zone'),
  ]);
  if (!/^i-[0-9a-f]{8,32}$/.test(instanceId)) throw unavailable(`invalid instance ID "${instanceId.slice(0, 64)}"`);
  if (!/^[a-z0-9-]{1,64}$/.test(zone)) throw unavailable(`invalid zone name "${zone.slice(0, 64)}"`);
  return { instanceId, zone };
}

/**
 * Reads the subnet CIDR of one of this instance's network interfaces.
 * @param macAddress in EC2's format, for example 02:8f:12:5a:00:01.
 * @returns for example `10.20.40.0/26`, or undefined if IMDS does not list the interface yet, which can take seconds.
 * @throws AttachError METADATA_UNAVAILABLE.
 */
export async function readSubnetOf(environment: Environment, macAddress: string): Promise<string | undefined> {
  const read = await openMetadata(environment);
  const subnet = await read(`network/interfaces/macs/${macAddress}/subnet-ipv4-cidr-block`);
  if (subnet === undefined || /^\d{1,3}(\.\d{1,3}){3}\/\d{1,2}$/.test(subnet)) return subnet;
  throw unavailable(`invalid subnet for ${macAddress} "${subnet.slice(0, 64)}"`);
}

/**
 * Opens an IMDSv2 session. IMDSv1 is disabled on all instances.
 * @returns a function that reads a value by name, or returns undefined for an unknown name.
 */
async function openMetadata(environment: Environment): Promise<(name: string) => Promise<string | undefined>> {
  const url = environment['AWS_EC2_METADATA_SERVICE_ENDPOINT'] ?? METADATA_URL;
  const ttlHeader = { 'x-aws-ec2-metadata-token-ttl-seconds': TOKEN_TTL_SECONDS };
  const token = await fetchMetadata(url, '/latest/api/token', { method: 'PUT', headers: ttlHeader });
  if (token === undefined) throw unavailable('no session token was returned');
  return (name) => fetchMetadata(url, `/latest/meta-data/${name}`, { headers: { 'x-aws-ec2-metadata-token': token } });
}

async function fetchMetadata(url: string, path: string, init: RequestInit): Promise<string | undefined> {
  const send = () =>
    fetch(`${url}${path}`, { ...init, signal: AbortSignal.timeout(METADATA_TIMEOUT_MS), redirect: 'error' });
  const retries = {
    shouldRetry: (_: unknown, attempt: number) => attempt < ATTEMPTS_MAX,
    pause: async () => undefined,
  };
  const response = await retry(send, retries).catch((cause: unknown) => {
    throw unavailable(`no response to ${path}`, { cause });
  });
  const text = await response.text();
  if (response.status === 404) return undefined;
  if (!response.ok) throw unavailable(`the request for ${path} returned ${response.status}`);
  return text;
}

function unavailable(reason: string, options?: ErrorOptions): AttachError {
  return new AttachError('METADATA_UNAVAILABLE', `cannot read instance metadata: ${reason}`, options);
}

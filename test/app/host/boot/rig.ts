/** Fixtures for instance tests: EC2 resources in moto, a fake metadata service, and loop devices as volumes. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, truncateSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import {
  AllocateAddressCommand,
  CreateVolumeCommand,
  EC2Client,
  type ResourceType,
  RunInstancesCommand,
} from '@aws-sdk/client-ec2';
import type { Tag } from '../../../../app/host/boot/attachable.ts';
import type { Log } from '../../../../app/platform/log/log.ts';
import type { Moto } from '../../../../tools/moto/moto.ts';
import { writeNewVolume } from '../../../../tools/rehearse/instances/volume-files.ts';

export const ZONE = 'us-east-1a';

export function ec2Of({ environment }: Moto): EC2Client {
  return new EC2Client({
    region: 'us-east-1',
    endpoint: environment.AWS_ENDPOINT_URL,
    credentials: { accessKeyId: environment.AWS_ACCESS_KEY_ID, secretAccessKey: environment.AWS_SECRET_ACCESS_KEY },
  });
}

/** @returns the instance ID. */
export async function runInstance(ec2: EC2Client): Promise<string> {
  const image = { ImageId: 'ami-12c6146b', InstanceType: 't4g.micro', MinCount: 1, MaxCount: 1 } as const;
  const { Instances } = await ec2.send(new RunInstancesCommand({ ...image, Placement: { AvailabilityZone: ZONE } }));
  return requireId(Instances?.[0]?.InstanceId);
}

/** @returns the volume ID. */
export async function createVolume(ec2: EC2Client, tag: Tag, zone = ZONE): Promise<string> {
  const tags = [tagged('volume', tag)];
  const command = new CreateVolumeCommand({ AvailabilityZone: zone, Size: 1, TagSpecifications: tags });
  return requireId((await ec2.send(command)).VolumeId);
}

export async function allocateAddress(ec2: EC2Client, tag: Tag): Promise<{ allocationId: string; address: string }> {
  const command = new AllocateAddressCommand({ Domain: 'vpc', TagSpecifications: [tagged('elastic-ip', tag)] });
  const { AllocationId, PublicIp } = await ec2.send(command);
  return { allocationId: requireId(AllocationId), address: requireId(PublicIp) };
}

function tagged(type: ResourceType, { key, value }: Tag) {
  return { ResourceType: type, Tags: [{ Key: key, Value: value }] };
}

function requireId(value: string | undefined): string {
  if (value === undefined) throw new TypeError('moto returned no id');
  return value;
}

/** A logger that records its info lines. */
export function recordingLog(): { log: Log; said: Record<string, unknown>[] } {
  const said: Record<string, unknown>[] = [];
  const info = (fields: Record<string, unknown>, msg: string) => said.push({ ...fields, msg });
  return { log: { info } as unknown as Log, said };
}

/** Starts a fake IMDSv2 server. Moto's metadata service cannot distinguish instances. */
export async function startMetadata(
  answers: Readonly<Record<string, string>>,
): Promise<{ url: string; close(): void }> {
  const token = 'a token of this test';
  const server = createServer((request, response) => {
    const { method, url = '', headers } = request;
    if (method === 'PUT' && url === '/latest/api/token' && headers['x-aws-ec2-metadata-token-ttl-seconds'] === '60')
      return response.end(token);
    if (headers['x-aws-ec2-metadata-token'] !== token) return response.writeHead(401).end();
    const answer = answers[url.replace('/latest/meta-data/', '')];
    return response.writeHead(answer === undefined ? 404 : 200).end(answer);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** A file that reads like a new encrypted EBS volume. XFS needs at least 300 MB. */
export function blankDisk(path: string, mebibytes = 320): string {
  mkdirSync(dirname(path), { recursive: true });
  writeNewVolume(path, mebibytes * 1_048_576);
  return path;
}

export interface LoopDevice {
  readonly device: string;
  /** Enlarges the backing file and updates the device's capacity. */
  grow(mebibytes: number): void;
  /** Unmounts and releases the device. */
  detach(): void;
}

/** Exposes a file as a block device, like an attached volume. Requires root. */
export function loopDevice(file: string): LoopDevice {
  const device = execFileSync('losetup', ['--find', '--show', file], { encoding: 'utf8' }).trim();
  return {
    device,
    grow: (mebibytes) => {
      truncateSync(file, mebibytes * 1_048_576);
      execFileSync('losetup', ['--set-capacity', device]);
    },
    detach: () => {
      try {
        execFileSync('umount', ['--all-targets', device], { stdio: 'ignore' });
      } catch {
        // It was not mounted.
      }
      execFileSync('losetup', ['--detach', device]);
    },
  };
}

/** Creates the by-id symlink that udev creates for an EBS volume. */
export function nameDevice(devicesFolder: string, volumeId: string, device: string): void {
  mkdirSync(devicesFolder, { recursive: true });
  symlinkSync(device, join(devicesFolder, `nvme-Amazon_Elastic_Block_Store_${volumeId.replace('-', '')}`));
}

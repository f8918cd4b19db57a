/**
 * `cassandra-node identity`: attaches the persistent network interface that holds the node's IP address, and configures
 * its routes. Runs at boot, before Cassandra.
 */

import { EC2Client } from '@aws-sdk/client-ec2';
import { AttachError } from '../../../host/boot/attach-error.ts';
import { readInstanceIdentity, readSubnetOf } from '../../../host/boot/metadata.ts';
import { poll, systemClock } from '../../../platform/concurrency/waiting.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { Environment } from '../../../platform/settings/config.ts';
import type { CassandraNodeConfig } from '../config.ts';
import { attachInterface } from './interface.ts';
import { excludeFromNetworkd, writeNodeRoute } from './node-route.ts';
import { addressInSubnet, ensureRouted, waitForLink } from './routing.ts';

const ATTEMPTS_MAX = 4;
/** Total timeout. The previous instance may still be shutting down. */
const ATTACH_TIMEOUT_MS = 600_000;
/** Polling is slow, because all instances in the account share the EC2 API rate limits. */
const POLL_INTERVAL_MS = 2000;

export interface NetworkSetupDeps {
  /** Environment variables. Tests use them to select another instance metadata service. */
  readonly environment: Environment;
  readonly log: Log;
  readonly now: () => number;
}

/**
 * Attaches the interface and routes its address. Idempotent, so it runs at every boot and can be retried.
 * An earlier boot step (`machine.js attach`) has attached the data volume, so traffic never arrives before the data.
 * This fixed order also prevents a deadlock in which one instance holds the volume and another holds the interface.
 * @throws AttachError
 */
export async function setUpNetworkInterface(
  config: CassandraNodeConfig,
  { environment, log, now }: NetworkSetupDeps,
): Promise<void> {
  const { RING_NODE_INTERFACE_TAG: tag, RING_NODE_ADDRESS: address, RING_NODE_STORAGE_PORT: storagePort } = config;
  const instance = await readInstanceIdentity(environment);
  log.info({ ...instance, ringNode: config.RING_NODE_NAME }, 'machine known');

  const pollOptions = {
    startedAt: now(),
    timeoutMs: ATTACH_TIMEOUT_MS,
    intervalMs: POLL_INTERVAL_MS,
    clock: { ...systemClock, now },
  };
  // Data centers are named after their regions.
  const ec2 = new EC2Client({ region: config.RING_NODE_DATA_CENTRE, maxAttempts: ATTEMPTS_MAX });
  const attaching = attachInterface({ ec2, log }, { tag, address, ...instance }, pollOptions);
  const { id: interfaceId, macAddress } = await attaching.finally(() => ec2.destroy());
  log.info({ interfaceId, address }, 'network interface attached');
  await excludeFromNetworkd(macAddress);

  const subnet = await poll(pollOptions, () => readSubnetOf(environment, macAddress));
  if (subnet === undefined) {
    throw new AttachError(
      'METADATA_UNAVAILABLE',
      `timed out waiting for ${interfaceId} to appear in the instance metadata`,
    );
  }
  const addressConfig = addressInSubnet(address, subnet);
  const link = await waitForLink(macAddress, pollOptions);
  log.info({ interfaceId, link }, 'link found');
  await ensureRouted(link, addressConfig, { storagePort });
  await writeNodeRoute({ macAddress, ...addressConfig, storagePort });
  log.info({ link, ...addressConfig }, 'address routed');
}

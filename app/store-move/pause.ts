/** Estimates how long a move or restore pauses writes. */

/**
 * Session Manager's plugin sleeps after each packet, so neither a closer host nor a larger instance helps.
 * Others have measured this rate: https://github.com/aws/amazon-ssm-agent/issues/664
 */
const TUNNEL_BYTES_PER_SECOND = 700_000;
/** The average of accounts, sessions, devices and Sync users. */
const ROW_BYTES = 500;
/** Copying and verifying on one host, as in docs/development/benchmark-results.md. */
const ROWS_PER_SECOND = 5700;

export interface Transfer {
  readonly rows: number;
  /** How many of the two stores are behind an SSM tunnel. */
  readonly tunnels: number;
  /** The Sync data that also passes through a tunnel. @default 0 */
  readonly tunneledSyncBytes?: number;
}

export interface PauseEstimate {
  readonly seconds: number;
  readonly text: string;
}

export function estimatePause({ rows, tunnels, tunneledSyncBytes = 0 }: Transfer): PauseEstimate {
  // The copy reads and writes in turn. The verification reads both stores at once.
  const passes = tunnels === 0 ? 0 : tunnels + 1;
  const tunneledBytes = passes * rows * ROW_BYTES + tunneledSyncBytes;
  const seconds = Math.ceil(rows / ROWS_PER_SECOND + tunneledBytes / TUNNEL_BYTES_PER_SECOND);
  const isTunneled = tunnels > 0 || tunneledSyncBytes > 0;
  const syncData = tunneledSyncBytes > 0 ? ` and ${Math.ceil(tunneledSyncBytes / 1e6)} MB of Sync data` : '';
  const route = isTunneled
    ? `through a Session Manager tunnel at about ${TUNNEL_BYTES_PER_SECOND / 1e6} MB/s. To avoid the tunnel, see "From inside the VPC" in docs/operations/store-move.md`
    : 'without a tunnel';
  return { seconds, text: `Expected pause: ${roughly(seconds)}, to copy ${rows} rows${syncData} ${route}.` };
}

function roughly(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (minutes < 2) return 'a minute or two at most';
  return minutes < 120 ? `about ${minutes} minutes` : `about ${(minutes / 60).toFixed(1)} hours`;
}

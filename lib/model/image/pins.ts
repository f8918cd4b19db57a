/**
 * Pinned versions of the third-party software in the AMIs. Ubuntu packages are not pinned: each AMI build (bake)
 * installs the latest versions.
 */

/**
 * The build date of Canonical's Ubuntu 24.04 LTS image. A project can override it with `release patch`. Synthesis is
 * offline, so an invalid date fails only at the first bake. To list valid dates, run
 * `aws ssm get-parameters-by-path --recursive --path` on `/aws/service/canonical/ubuntu/server/24.04/stable`.
 */
const UBUNTU_DATE = '20260923';

/** A public SSM parameter that resolves to the regional AMI in every region. */
export function ubuntuImage(date: string): string {
  return `ssm:/aws/service/canonical/ubuntu/server/24.04/stable/${date}/arm64/hvm/ebs-gp3/ami-id`;
}

export const BASE_IMAGE = ubuntuImage(UBUNTU_DATE);

/** The hashes are those of `npm view node-linux-ARCHITECTURE@VERSION dist.integrity`. */
export const NODE = {
  version: '26.15.1',
  integrities: {
    arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
    x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  },
} as const;

export const CASSANDRA = {
  version: '5.0.9',
  /** The version of Jolokia, the JMX agent through which the sidecar reads Cassandra's state. */
  jolokiaVersion: '2.2.9',
  /** SHA-256 of the `sha256sum` output for all jars (Cassandra, its dependencies and Jolokia), sorted by file name. */
  jarsSha256: 'c89689c6805bd7154599f7a14f695eec3f1ae2f89543b808e487a61b4e21d059',
} as const;

/** Caddy is built from source. Its TLS and HTTP code is Go's, so a fix may need either version raised. */
export const CADDY = { version: '2.11.9', goVersion: '1.27.5' } as const;

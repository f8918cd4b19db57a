/**
 * The interfaces and IP addresses that the components of a rehearsal (the local emulation of AWS) share. `rehearsal.ts`
 * wires the components together. They run in a sandbox of private Linux namespaces.
 */

import type { Moto } from '../moto/moto.ts';
import type { ResourceRegistry } from '../trial/resource-registry.ts';

/** An EC2 network interface, emulated as a Linux link in a network namespace. */
export interface NetworkInterface {
  readonly region: string;
  readonly subnetId: string;
  /** For example 10.40.8.4. Regions have disjoint CIDR blocks, so the address is globally unique. */
  readonly address: string;
  readonly macAddress: string;
  readonly securityGroupIds: readonly string[];
  /** Whether it is reachable from the internet, at its Elastic IP or else at `publicAddressOf`. */
  readonly isPublic: boolean;
  /** The associated Elastic IP, if any. */
  readonly elasticAddress?: string | undefined;
}

/**
 * The emulated VPCs: subnets, routes, security groups, NAT gateways and inter-region peering. Each host (an instance or
 * load balancer) is a network namespace named after the host. The sandbox's own namespace acts as the internet.
 */
export interface Network {
  /** Creates a namespace with the interfaces `ens5`, `ens6` and so on. The default route uses the first one. */
  addHost(name: string, links: readonly NetworkInterface[]): Promise<void>;
  /**
   * Attaches an interface to a running host, with a MAC address but no IP address.
   * @returns its device name.
   */
  addLink(name: string, link: NetworkInterface): Promise<string>;
  /** Moves an Elastic IP to the interface with this MAC address. Undefined disassociates it. */
  associate(macAddress: string, elasticAddress: string | undefined): Promise<void>;
  /** Deletes the namespace. Packets to the host are then dropped silently, as for a crashed instance. */
  removeHost(name: string): Promise<void>;
  /** Reloads subnets, routes, rules and endpoints after stacks have been created or deleted. */
  refresh(): Promise<void>;
  /** Drops all inter-region traffic, including on open connections. */
  cut(): Promise<void>;
  // Undoes `cut`.
  heal(): Promise<void>;
  /** Sets the one-way latency between regions. */
  delay(milliseconds: number): Promise<void>;
  /** Drops all traffic to and from a region or zone, such as `us-east-1` or `us-east-1a`. */
  lose(regionOrZone: string): Promise<void>;
  // Undoes `lose`.
  reconnect(regionOrZone: string): Promise<void>;
  /** Returns whether a subnet is in a failed zone or region, where instances cannot launch. */
  isLost(subnetId: string): boolean;
  close(): Promise<void>;
}

/** A running EC2 instance, emulated as a container. */
export interface RunningInstance {
  /** The display name and network namespace name, such as `webhead-1.us-east-1` or `ring-1`. */
  readonly name: string;
  readonly instanceId: string;
  readonly region: string;
  /** For example us-east-1a. */
  readonly zone: string;
  /** The tag `picl-idp:role`. */
  readonly role: string;
  readonly links: readonly NetworkInterface[];
  /** The decoded user data of the launch template. */
  readonly userData: string;
  /** The name of its IAM role, from its instance profile. */
  readonly roleName: string;
  /** The init PID in the sandbox's PID namespace, or undefined if the container is not running. */
  readonly pid: number | undefined;
}

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The containers that mirror the instances, volumes and interfaces in moto (the AWS API mock). */
export interface InstanceManager {
  readonly running: readonly RunningInstance[];
  /**
   * Runs a shell command as root on an instance.
   * @throws RangeError if the instance is not running.
   */
  run(instanceId: string, command: string, timeoutSeconds: number): Promise<CommandResult>;
  /** Kills an instance, like a hardware failure. Auto Scaling then replaces it. */
  kill(name: string): Promise<void>;
  /** Shuts down an instance and leaves it stopped until `start` is called. */
  stop(name: string): Promise<void>;
  start(name: string): Promise<void>;
  /** Snapshots the volume of each running Cassandra node, as AWS Backup does nightly in prod. */
  backUp(): Promise<void>;
  close(): Promise<void>;
}

/** The health of a target as its load balancer reports it. */
export interface TargetHealth {
  readonly targetGroupArn: string;
  /** An instance ID or an IP address. */
  readonly targetId: string;
  readonly port: number;
  /** `draining` means deregistered, with requests still in flight. */
  readonly state: 'initial' | 'healthy' | 'unhealthy' | 'draining';
}

/** One proxy per load balancer, each in a network namespace with the load balancer's addresses. */
export interface LoadBalancers {
  /** Starts proxies for new load balancers, and applies changes to listeners, rules and targets. */
  refresh(): Promise<void>;
  health(): readonly TargetHealth[];
  close(): Promise<void>;
}

/** The rehearsal's CA, which is trusted only inside the sandbox. */
export interface RehearsalCa {
  /** PEM. */
  readonly certificate: string;
  /** PEM. The emulated ACME server signs with this key. */
  readonly privateKey: string;
  /** Issues a PEM chain, leaf first. The result is cached per list of names. */
  issue(names: readonly string[]): Promise<{ readonly certificate: string; readonly privateKey: string }>;
}

/** The dependencies that all components share. */
export interface EmulatedAccount {
  readonly account: string;
  readonly moto: Moto;
  readonly registry: ResourceRegistry;
  readonly authority: RehearsalCa;
}

/**
 * Addresses in the emulated internet. They are from a public range because the product rejects private and
 * documentation ranges in untrusted URLs.
 */
export const INTERNET = {
  /** The AWS APIs over HTTPS. Interface endpoints are also redirected here. */
  aws: '54.0.0.1',
  /** The DNS server. VPCs reach it at their base address plus two, and at 169.254.169.253. */
  names: '54.0.0.2',
  /** The instance metadata service. Instances reach it at 169.254.169.254:80. */
  metadata: '54.0.0.3',
  /** The NTP server. Instances reach it at 169.254.169.123, UDP port 123. */
  time: '54.0.0.4',
  /** The public ACME CA. */
  authority: '54.0.0.5',
  /** The HTTP inbox for email sent through SES. */
  mailboxes: '54.0.0.6',
  /** External clients. */
  client: '54.0.0.10',
} as const;

/** Returns the internet-facing address of a public interface. */
export function publicAddressOfLink({
  address,
  elasticAddress,
}: Pick<NetworkInterface, 'address' | 'elasticAddress'>): string {
  return elasticAddress ?? publicAddressOf(address);
}

/**
 * Maps a private IP address or CIDR block to its emulated public equivalent by replacing the first octet: 10 becomes
 * 52, and both 172 and 192 become 53. The ranges 172.16/12 and 192.168/16 can share 53/8, because their second octets
 * never overlap.
 */
export function publicAddressOf(address: string): string {
  return address.replace(/^10\./, '52.').replace(/^(172|192)\./, '53.');
}

/**
 * The messages that the subcommands of `npm run rehearse` exchange with the running rehearsal (the local emulation of
 * AWS) over a root-only Unix socket. The rehearsal runs in a sandbox of private Linux namespaces.
 */

import * as z from 'zod';

export const SOCKET = 'console.sock';

export const requestSchema = z.discriminatedUnion('command', [
  z.object({ command: z.enum(['status', 'flows']) }),
  z.object({ command: z.enum(['kill', 'stop', 'start']), machine: z.string() }),
  // `cut` drops all inter-region traffic. `heal` undoes `cut` and `lose`.
  z.object({ command: z.enum(['cut', 'heal', 'backup']) }),
  z.object({ command: z.literal('delay'), milliseconds: z.number().int().min(0).max(10_000) }),
  // Disconnects `place`, which is a region or an Availability Zone.
  z.object({ command: z.literal('lose'), place: z.string() }),
  // Both commands set the region that is nearest to internet clients. `sign-up` then signs up a user.
  z.object({ command: z.enum(['near', 'sign-up']), region: z.string() }),
  z.object({
    command: z.literal('deploy'),
    assembly: z.string().optional(),
    /** If set, `cdk deploy` deploys these stacks. Otherwise `picl-idp deploy` runs. */
    stacks: z.array(z.string()).optional(),
    /** Additional options for that command. */
    options: z.array(z.string()),
    /**
     * Image directories, keyed by the SSM parameter that launch templates resolve. The sender builds the images,
     * because the rehearsal has no internet access.
     */
    images: z.record(z.string(), z.string()),
  }),
]);
export type ConsoleRequest = z.infer<typeof requestSchema>;

export interface InstanceStatus {
  readonly name: string;
  readonly instanceId: string;
  readonly region: string;
  readonly zone: string;
  readonly role: string;
  readonly address: string;
  /** The target health, or undefined if the instance is not behind a load balancer. */
  readonly health: 'initial' | 'healthy' | 'unhealthy' | undefined;
  /** The PID of the container's init process in the sandbox's PID namespace. */
  readonly pid: number | undefined;
}

export interface Status {
  readonly environment: string;
  readonly isReady: boolean;
  /** The startup step that is running or has failed. */
  readonly step: string | undefined;
  readonly machines: readonly InstanceStatus[];
  /** The MySQL server that stands in for each Aurora cluster of the accounts. */
  readonly databases: readonly {
    readonly region: string;
    readonly isWriter: boolean;
    readonly pid: number | undefined;
  }[];
  readonly syncDatabases: readonly { readonly region: string; readonly pid: number | undefined }[];
  /** Whether the link between the regions is cut. */
  readonly isCut: boolean;
  /** The one-way latency between the regions. */
  readonly delayMs: number;
  /** The regions and Availability Zones that are disconnected. */
  readonly lost: readonly string[];
  /** API calls that an instance's role denied. */
  readonly refused: readonly string[];
  /** Environment variables for operator commands in the sandbox. */
  readonly operatorEnvironment: Readonly<Record<string, string>>;
}

/**
 * One line of a response. Progress messages (`line`) are followed by a result (`done`) or an error message (`fault`).
 */
export type ConsoleResponse = { readonly line: string } | { readonly done: unknown } | { readonly fault: string };

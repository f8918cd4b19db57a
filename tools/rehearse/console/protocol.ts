/** What the console asks of a running rehearsal, over a socket that only root reaches. */

import * as z from 'zod';

export const SOCKET = 'console.sock';

export const requestSchema = z.discriminatedUnion('command', [
  z.object({ command: z.enum(['status', 'flows']) }),
  z.object({ command: z.enum(['kill', 'stop', 'start']), machine: z.string() }),
  z.object({ command: z.enum(['cut', 'heal', 'backup']) }),
  z.object({ command: z.literal('delay'), milliseconds: z.number().int().min(0).max(10_000) }),
  z.object({ command: z.literal('lose'), place: z.string() }),
  z.object({ command: z.enum(['near', 'sign-up']), region: z.string() }),
  z.object({
    command: z.literal('deploy'),
    assembly: z.string(),
    /** Whose stacks alone. */
    region: z.string().optional(),
    /** Root folders by the parameter that launch templates resolve: the room cannot make any. */
    images: z.record(z.string(), z.string()),
  }),
]);
export type ConsoleRequest = z.infer<typeof requestSchema>;

export interface MachineStatus {
  readonly name: string;
  readonly instanceId: string;
  readonly region: string;
  readonly zone: string;
  readonly role: string;
  readonly address: string;
  /** What its balancers say; undefined for a machine behind none. */
  readonly health: 'initial' | 'healthy' | 'unhealthy' | undefined;
  /** Its first process, as the room numbers it. */
  readonly pid: number | undefined;
}

export interface Status {
  readonly environment: string;
  readonly isReady: boolean;
  /** The step of the start that is under way, or that failed. */
  readonly step: string | undefined;
  readonly machines: readonly MachineStatus[];
  readonly isCut: boolean;
  readonly delayMs: number;
  readonly lost: readonly string[];
  /** Calls that a machine's role does not allow. */
  readonly refused: readonly string[];
  /** What operators' commands need in the room. */
  readonly operatorEnvironment: Readonly<Record<string, string>>;
}

/** A line of an answer: progress, then the end. */
export type Answer = { readonly line: string } | { readonly done: unknown } | { readonly fault: string };

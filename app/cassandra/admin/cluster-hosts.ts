/** The interface through which operator commands manage Cassandra instances and run node commands on them. */

import type { NodeCommandName, NodeParameters, NodeResult } from '../node/commands/table.ts';
import type { Admission } from '../node/configuration/admit.ts';
import type { JoinMode } from '../node/configuration/joining.ts';
import type { PlannedNode } from './cluster-plan.ts';

/** The node's release is older than the command. */
export class CommandUnknown extends Error {
  override readonly name = 'CommandUnknown';
}

/** A node's current instance. */
export interface NodeInstance {
  /** For display, for example an EC2 instance ID. */
  readonly id: string;
  /** Whether the instance was launched with the current settings, instance type and image. */
  readonly isCurrent: boolean;
}

export interface ClusterHosts {
  /** Starts the node's instance if it is not running. Does not wait for the node to join. */
  raise(node: PlannedNode): Promise<void>;
  /** @throws Error explaining why the node has no instance in service. */
  machine(node: PlannedNode): Promise<NodeInstance>;
  /**
   * Drains Cassandra and replaces the instance. The new instance has the current settings and the same volume and
   * address. Does not wait for the node to rejoin.
   */
  renew(node: PlannedNode): Promise<void>;
  /**
   * Creates the volume that `newVolume` will use, and waits until it is available. The node keeps running on its current volume.
   * Absent where volumes are local folders.
   */
  prepareVolume?(node: PlannedNode, backup?: string): Promise<void>;
  /**
   * Switches the node to a new volume and replaces its instance. Where space allows, the old data is retained until an
   * operator deletes it.
   * @param backup ID of the source backup. @default - an empty volume
   */
  newVolume(node: PlannedNode, backup?: string): Promise<void>;
  /**
   * Permanently terminates the instance of a removed node. Its data is retained, unused, until an operator deletes it.
   */
  retire(node: PlannedNode): Promise<void>;
  /**
   * Sets the join mode and starts Cassandra if the volume is empty or restored. Otherwise changes nothing.
   * @param mode omit it to only read the volume's state.
   * @returns `unknown` if the node's release predates admission and starts on any volume.
   * @throws Error explaining why the instance does not respond.
   */
  admit(node: PlannedNode, mode?: JoinMode): Promise<Admission | 'unknown'>;
  /**
   * Runs a `cassandra-node` command on the node.
   * @throws CommandUnknown; Error explaining why the node does not respond.
   */
  ask<Name extends NodeCommandName>(
    node: PlannedNode,
    command: Name,
    ...parameters: ParametersOf<Name>
  ): Promise<NodeResult<Name>>;
  close(): Promise<void>;
}

/** Makes the argument optional if the command has no required parameters. */
type ParametersOf<Name extends NodeCommandName> =
  Record<never, never> extends NodeParameters<Name>
    ? [parameters?: NodeParameters<Name>]
    : [parameters: NodeParameters<Name>];

/** The interface through which the operator CLI manages the instances of Cassandra nodes and runs commands on them. */

import type { NodeCommandName, NodeParameters, NodeResult } from '../node/commands/table.ts';
import type { Admission } from '../node/configuration/admit.ts';
import type { JoinMode } from '../node/configuration/joining.ts';
import type { PlannedNode } from './cluster-plan.ts';

/** A node's current instance. */
export interface NodeInstance {
  /** For display, for example an EC2 instance ID. */
  readonly id: string;
  /** Whether the instance was launched with the current settings, instance type and image. */
  readonly isCurrent: boolean;
}

export interface ClusterHosts {
  /** Starts the node's instance if it is not running. Does not wait for the node to join. */
  startInstance(node: PlannedNode): Promise<void>;
  /**
   * Returns the node's current instance.
   * @throws Error explaining why the node has no instance in service.
   */
  describeInstance(node: PlannedNode): Promise<NodeInstance>;
  /**
   * Drains Cassandra and replaces the instance. The new instance has the current settings and the same volume and
   * address. Does not wait for the node to rejoin.
   */
  replaceInstance(node: PlannedNode): Promise<void>;
  /**
   * Creates the node's next volume in advance, and waits until it is available. The node keeps running on its current
   * volume. Local clusters, whose volumes are folders, do not implement this method.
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
   * Allows Cassandra to start on an empty or restored volume, and sets how the node joins the cluster. Changes nothing
   * on any other volume.
   * @param mode omit it to only read the volume's state.
   * @throws Error explaining why the instance does not respond.
   */
  admit(node: PlannedNode, mode?: JoinMode): Promise<Admission>;
  /**
   * Runs a `cassandra-node` command on the node.
   * @throws Error explaining why the node does not respond.
   */
  runCommand<Name extends NodeCommandName>(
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

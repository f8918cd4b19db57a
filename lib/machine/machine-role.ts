/** The roles that an instance's user data can select. */

export type MachineRole =
  | 'webhead'
  | 'keysigner'
  | 'dbwriter'
  | 'tokenserver'
  | 'ring-node'
  | 'log-router'
  | 'generator'
  | 'mail-sink'
  | 'box';

/** The systemd unit that runs a role's service. */
export function unitOf(role: MachineRole): string {
  return `picl-idp-${role}.service`;
}

/** Tells the operator how to give a storage node its secret, which depends on the node's software. */

interface NodeSecret {
  /** Reference to the token servers' signing secret. */
  readonly reference: string;
  /** The node's secrets, as `formatSecretsLine` returns them. */
  readonly line: string;
}

/** @returns the text to print. It ends with `line` itself, for scripts that read it. */
export function secretInstructions({ reference, line }: NodeSecret): string {
  return [
    `  picl-idp's storage service: set SYNCSTORAGE_SIGNING_SECRET to ${reference}, or to a new copy of it; it cannot read the line below`,
    '  syncstorage-rs: set SYNC_MASTER_SECRET to the part of the line below after its last colon',
    "  a server with a secrets file: make the line below this node's line in that file",
    line,
  ].join('\n');
}

/** For a node whose instances read their own copy of the secret from Secrets Manager. */
export function reloadMessage(node: string): string {
  return `${node} loads its new secret without a restart`;
}

/** Implements `picl-idp nodes list`, `add`, `update`, `compromise` and `remove`, which manage storage nodes. */

import { changeNodeSecrets, findNodeCopy } from '../../box/node-secrets/signing-secret-store.ts';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { formatSecretsLine } from '../../domain/assignments/node-secrets.ts';
import { withNewNodeSecret, withNodeSecret, withoutPendingSecret } from '../../domain/assignments/signing-secret.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../platform/terminal/output.ts';
import { alignedLines } from '../../platform/terminal/table-lines.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import { printOutcome, type ServiceOptions } from './outcomes.ts';
import { reloadMessage, secretInstructions } from './secret-instructions.ts';

const COLUMNS = ['node', 'users', 'capacity', 'state'] as const;

export async function listNodes(options: ServiceOptions, output: Output): Promise<number> {
  const { nodes } = await withDbwriters(options, (writer) => writer.listNodes({ service: options.service }));
  if (options.json) {
    output.log(JSON.stringify(nodes));
    return EXIT_OK;
  }
  const rows = nodes.map(({ node, load, capacity, closed, down }) => {
    const state = [down ? 'down' : '', closed ? 'closed' : ''].filter(Boolean).join(', ') || 'open';
    return [node, String(load), String(capacity), state];
  });
  for (const line of alignedLines([COLUMNS, ...rows])) output.log(line);
  return EXIT_OK;
}

export function addNode(
  node: string,
  options: ServiceOptions & { readonly capacity: number },
  output: Output,
): Promise<number> {
  const { service, capacity, json } = options;
  return withDbwriters(options, async (writer, signingSecret) => {
    // Create the secret first, because no tokens can be issued for a node without one.
    const secret = await changeNodeSecrets(signingSecret, node, (current) =>
      withNodeSecret(current, { node, now: Date.now() }),
    );
    const added = await writer.addNode({ service, node, capacity });
    const line = formatSecretsLine(secret.nodeSecrets, node);
    if (json) return printOutcome({ ...added, secretsLine: line }, 'added', { json, output, subject: node });
    const alreadyExists = added.outcome === 'known-node';
    if (added.outcome !== 'added' && !alreadyExists)
      return printOutcome(added, 'added', { json, output, subject: service });
    if (alreadyExists) {
      output.error(`node ${node} already exists: change it with picl-idp nodes update. Its secret is still:`);
      output.log(line);
      return EXIT_FAILURE;
    }
    if (await findNodeCopy(signingSecret, node)) output.log(`added; ${reloadMessage(node)}`);
    else output.log(`added; give the node its secret:\n${secretInstructions({ reference: signingSecret, line })}`);
    return EXIT_OK;
  });
}

export async function updateNode(
  node: string,
  options: ServiceOptions & Omit<Parameters<NodeWriter['updateNode']>[0], 'node'>,
  output: Output,
): Promise<number> {
  const { service, capacity, closed, down, json } = options;
  const result = await withDbwriters(options, (writer) => writer.updateNode({ service, node, capacity, closed, down }));
  return printOutcome(result, 'updated', { json, output, subject: node });
}

/** How long token servers may cache a node's state. */
const NODE_CACHE_SECONDS = 5;

export async function compromiseNode(node: string, options: ServiceOptions, output: Output): Promise<number> {
  const { service, json } = options;
  const { revoked, renewed, reference } = await withDbwriters(options, async (writer, signingSecret) => {
    const result = await writer.revokeNode({ service, node });
    return {
      revoked: result,
      reference: signingSecret,
      renewed: result.outcome === 'revoked' ? await renewSecret(signingSecret, node) : undefined,
    };
  });
  if (renewed !== undefined && json)
    output.error(`${node} accepts existing tokens until they expire, it gets its new secret, or you stop it`);
  if (renewed === undefined || json)
    return printOutcome({ ...revoked, ...renewed }, 'revoked', { json, output, subject: node });
  output.log(
    `token servers stop issuing tokens for ${node} within ${NODE_CACHE_SECONDS} s; its users get other nodes at their next sign-in`,
  );
  output.log(
    'the node accepts existing tokens until they expire or its secrets are replaced. The built-in storage service replaces its secrets within 10 s; on any other node, do this now:',
  );
  if ('secretsLine' in renewed) {
    if (await findNodeCopy(reference, node)) output.log(`  nothing: ${reloadMessage(node)}`);
    else {
      output.log(secretInstructions({ reference, line: renewed.secretsLine }));
      output.log("restart the node. If it had a copy of the signing secret, the other nodes' secrets are exposed too");
    }
    output.log(
      `then wait at least 30 s and, once the node can be trusted again, run: picl-idp nodes update ${node} --no-closed`,
    );
  } else {
    output.log(
      `  stop storage. This node's secrets cannot be replaced individually (${renewed.secretsKept}): bring it back under another address`,
    );
  }
  return EXIT_OK;
}

/** Replaces all of a node's secrets with a new one. Returns the reason as `secretsKept` if that fails. */
async function renewSecret(
  signingSecret: string,
  node: string,
): Promise<{ readonly secretsLine: string } | { readonly secretsKept: string }> {
  try {
    const now = Date.now();
    const secret = await changeNodeSecrets(signingSecret, node, (current) =>
      withNewNodeSecret(current, { node, now, from: now, others: 'dropped' }),
    );
    return { secretsLine: formatSecretsLine(secret.nodeSecrets, node) };
  } catch (error) {
    return { secretsKept: error instanceof Error ? error.message : String(error) };
  }
}

export function removeNode(
  node: string,
  options: ServiceOptions & { readonly force: boolean },
  output: Output,
): Promise<number> {
  const { service, force, json } = options;
  return withDbwriters(options, async (writer, signingSecret) => {
    // Recount first, because the stored load counter can drift in either direction.
    if (!force) await writer.recountNodes({ service, node });
    const { nodes } = await writer.listNodes({ service });
    const load = nodes.find((candidate) => candidate.node === node)?.load ?? 0;
    if (load > 0 && !force) {
      // The removal is rejected, so the node stays in use. Recount so that users who have left do not use up its
      // capacity.
      await writer.recountNodes({ service });
      output.error(`${node} has data of ${load} users: drain and purge it first, or use --force`);
      return EXIT_FAILURE;
    }
    const exitCode = printOutcome(await writer.removeNode({ service, node }), 'removed', {
      json,
      output,
      subject: node,
    });
    // Drop any secret whose rotation is pending, or a box (the single-host deployment) would keep probing the node. Do
    // this even if the node was already removed, because an earlier run may have failed at this step.
    if (signingSecret !== '')
      await changeNodeSecrets(signingSecret, node, (current) => withoutPendingSecret(current, node));
    return exitCode;
  });
}

/** The smoke test's connections to a region, as a user and as an operator. Their errors say which side is at fault. */

import type { Dispatcher } from 'undici';
import { withDbwriters } from '../../app/cli/dbwriter-target.ts';
import type { NodeWriter, OperatorWriter } from '../../app/dbwriter-protocol/table.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { CheckError } from '../../app/probe/checks/checklist.ts';
import { checkedFetch, createDispatcher, type UserTarget } from '../../app/probe/checks/requests.ts';
import { accountsUrl, regionalName, tokensUrl } from '../../lib/model/names.ts';
import { syncNodesOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { runOnBox } from '../remote/box.ts';
import { reachDbwriters } from '../remote/dbwriters.ts';

/** Longer than the 60 s after which the load balancer responds with 504 for a dbwriter that hangs. */
const OPERATOR_TIMEOUT_MS = 70_000;
const BOX_TIMEOUT_SECONDS = 60;
export interface SmokeTarget extends UserTarget {
  /** The storage node to test: the region's own, or else the environment's only one. */
  readonly storageUrl: string | undefined;
  /** The other region's node, if there are two. */
  readonly otherStorageUrl?: string | undefined;
  /** The address of the test account. */
  readonly email: string;
  readonly operator: Operator;
}

/** Connects to a region while `use` runs. @param accountName tells the test accounts' addresses apart. */
export async function withTarget<Result>(
  environment: Environment,
  { region, accountName }: { readonly region: string; readonly accountName: string },
  use: (target: SmokeTarget) => Promise<Result>,
): Promise<Result> {
  await using cleanup = new AsyncDisposableStack();
  const dispatcher = cleanup.adopt(regionalDispatcher(environment, region), (agent) => agent.destroy());
  const nodes = syncNodesOf(environment);
  const own = nodes.find((node) => node.region.name === region) ?? nodes[0];
  return await use({
    accountsUrl: accountsUrl(environment),
    tokensUrl: tokensUrl(environment),
    storageUrl: environment.kind === 'box' ? tokensUrl(environment) : own?.nodeUrl,
    otherStorageUrl: nodes.find((node) => node !== own)?.nodeUrl,
    // The SES mailbox simulator never bounces this address. It is fixed, so a run replaces what a killed run left.
    email: `success+picl-idp-${accountName}@simulator.amazonses.com`,
    fetch: checkedFetch(dispatcher),
    operator: createOperator(environment, region, cleanup),
  });
}

/** Connects to a region's load balancers. */
export function regionalDispatcher(environment: Environment, regionName: string): Dispatcher {
  const { kind, regions, accountsName, tokensName } = environment;
  const region = kind === 'box' ? undefined : regions.find(({ name }) => name === regionName);
  // A storage node has only one name, from whichever region it is used.
  const hostOf = (name: string) =>
    region && [accountsName, tokensName].includes(name) ? regionalName(name, region) : name;
  return createDispatcher(hostOf);
}

export type Operator = Pick<
  OperatorWriter & NodeWriter,
  'operatorInvite' | 'operatorResetLink' | 'operatorDelete' | 'listNodes' | 'pinUser'
>;

/** Connects on first use. @param cleanup closes the tunnel. */
export function createOperator(environment: Environment, region: string, cleanup: AsyncDisposableStack): Operator {
  if (environment.kind === 'box') return boxOperator(environment);
  let dbwriters: Awaited<ReturnType<typeof reachDbwriters>> | undefined;
  cleanup.defer(() => dbwriters?.close());
  const call = async <Result>(send: (writer: Operator) => Promise<Result>) => {
    dbwriters ??= await reachDbwriters(environment, [region]).catch(inconclusive);
    return withDbwriters({ ...dbwriters.target, timeoutMs: OPERATOR_TIMEOUT_MS }, send).catch((error: unknown) => {
      // A load balancer responds even if its dbwriters are down, so silence points to the tunnel.
      throw /did not respond/.test(explain(error)) ? inconclusive(error) : commandError(explain(error));
    });
  };
  return {
    operatorInvite: (input) => call((writer) => writer.operatorInvite(input)),
    operatorResetLink: (input) => call((writer) => writer.operatorResetLink(input)),
    operatorDelete: (input) => call((writer) => writer.operatorDelete(input)),
    listNodes: (input) => call((writer) => writer.listNodes(input)),
    pinUser: (input) => call((writer) => writer.pinUser(input)),
  };
}

function boxOperator(environment: Environment): Operator {
  const run = async (...args: readonly string[]) => {
    const { stdout, stderr } = await runOnBox(environment, [...args, '--json'], BOX_TIMEOUT_SECONDS).catch(
      inconclusive,
    );
    if (stdout === '') throw commandError(stderr.trim());
    return JSON.parse(stdout);
  };
  return {
    operatorInvite: ({ email }) => run('accounts', 'invite', email),
    operatorResetLink: ({ account }) => run('accounts', 'reset-link', account),
    operatorDelete: ({ account }) => run('accounts', 'delete', account, '--yes'),
    listNodes: async () => ({ outcome: 'listed', nodes: await run('nodes', 'list') }),
    pinUser: ({ email, node }) => run('users', 'pin', email, node),
  };
}

function commandError(message: string): CheckError {
  if (/operatorInvite with 404|unknown command 'accounts'|Cannot find module '\S+picl-idp\.js'/.test(message))
    return new CheckError('skipped', 'the deployed release is too old for invitations');
  // A 401 means that the operator's clock or secret is wrong.
  return new CheckError(/ with (401|429)/.test(message) ? 'inconclusive' : 'failed', message);
}

function inconclusive(error: unknown): never {
  throw new CheckError('inconclusive', explain(error));
}

/**
 * The CloudFormation emulator behind `npm run trial` and `npm run rehearse`. It creates each resource of a stack in
 * moto (the AWS API mock) through the resource's service API, in dependency order.
 */

import { API_RULES, type ApiRule, findViolations } from '../../cli/topology/api-rules.ts';
import type { AssembledStack } from '../../cli/topology/assembly.ts';
import { type Moto, MotoRefused } from '../moto/moto.ts';
import { createOrUpdate, requireAccepted } from './create-or-update.ts';
import { dependenciesOf, resourcesInOrder, stacksInOrder } from './order.ts';
import { createOutputs, type Outputs, ResourceNotCreated } from './outputs.ts';
import { type Account, type OperationOptions, removeObsoleteResources, removeStack } from './removal.ts';
import { createResourceRegistry, type ResourceRegistry } from './resource-registry.ts';
import { createScope } from './scope.ts';

/** A resource that could not be created. */
export interface ResourceFailure {
  readonly stack: string;
  readonly id: string;
  readonly type: string;
  readonly message: string;
  /** True if the resource was skipped because a dependency failed. */
  readonly waits: boolean;
}

export interface DeployResult {
  readonly registry: ResourceRegistry;
  readonly faults: readonly ResourceFailure[];
}

type OnStack = (stack: AssembledStack) => Promise<void> | void;

/** A moto account to which stacks can be deployed incrementally. */
export interface Deployment {
  readonly registry: ResourceRegistry;
  /**
   * Deploys stacks in dependency order. A failed resource blocks only its dependents, so one run reports all errors.
   * @param onStack awaited after each stack.
   */
  deploy(stacks: readonly AssembledStack[], onStack?: OnStack): Promise<readonly ResourceFailure[]>;
  /** Deploys one stack under the given stack ID. */
  apply(stack: AssembledStack, id: string, options: OperationOptions): Promise<readonly ResourceFailure[]>;
  /**
   * Deletes a stack's resources.
   * @throws Error if another stack imports one of its exports, or if moto rejects a deletion.
   */
  remove(stack: AssembledStack, options?: OperationOptions): Promise<void>;
  /** Replaces the rules that later operations must satisfy, by default `API_RULES`. */
  enforce(rules: readonly ApiRule[]): void;
  /** Returns a stack's exports that are in use, each with the names of the importing stacks. */
  exportsInUse: Outputs['inUse'];
  outputsOf: Outputs['ofStack'];
}

/**
 * @param moto an account that `prepareAccount` has set up.
 * @param onChange awaited after each in-place update, for example to run an instance refresh.
 */
export function createDeployment(moto: Moto, onChange: Account['onChange'] = async () => undefined): Deployment {
  let account: Account = {
    moto,
    registry: createResourceRegistry(),
    outputs: createOutputs(),
    stackIds: new Map(),
    retained: new Map(),
    creationCounts: new Map(),
    preexistingIdCache: new Map(),
    onChange,
    rules: API_RULES,
  };
  return {
    registry: account.registry,
    deploy: async (stacks, onStack = () => undefined) => {
      const failures: ResourceFailure[] = [];
      for (const stack of stacksInOrder(stacks)) {
        const stackFailure = await captureFailure({ stack, id: 'template', type: 'the whole' }, async () => {
          failures.push(...(await deployStack(stack, account)));
        });
        if (stackFailure !== undefined) failures.push(stackFailure);
        await onStack(stack);
      }
      return failures;
    },
    apply: (stack, id, options) => {
      account.stackIds.set(stack.name, id);
      return deployStack(stack, { ...account, ...options, preexistingIdCache: new Map() });
    },
    remove: (stack, options) => removeStack(stack, { ...account, ...options }),
    enforce: (rules) => {
      account = { ...account, rules };
    },
    exportsInUse: account.outputs.inUse,
    outputsOf: account.outputs.ofStack,
  };
}

/** Deploys the stacks to a fresh account in one pass. */
export async function deploy(stacks: readonly AssembledStack[], moto: Moto, onStack?: OnStack): Promise<DeployResult> {
  const deployment = createDeployment(moto);
  return { registry: deployment.registry, faults: await deployment.deploy(stacks, onStack) };
}

async function deployStack(stack: AssembledStack, account: Account): Promise<readonly ResourceFailure[]> {
  const { template } = stack;
  const scope = await createScope(stack, account);
  const violations = findViolations([stack], account.rules);
  const creations = new Map<string, Promise<ResourceFailure | undefined>>();
  for (const id of resourcesInOrder(template)) {
    const dependencies = dependenciesOf(template, id).map((dependencyId) => creations.get(dependencyId));
    // Independent resources are requested concurrently to keep moto busy.
    const creation = Promise.all(dependencies).then((failures) => {
      const cause = failures.find((failure) => failure !== undefined);
      return captureFailure({ stack, id, type: template.Resources[id]?.Type ?? '' }, () => {
        if (cause !== undefined) throw new ResourceNotCreated(`${stack.name}/${cause.id} was not created`);
        return createOrUpdate(stack, id, scope, account, violations);
      });
    });
    creations.set(id, creation);
  }
  const outcomes = await Promise.all([...creations.values()]);
  const hasSucceeded = () => outcomes.every((failure) => failure === undefined);
  if (hasSucceeded() && account.stabilize !== undefined) {
    const id = [...creations.keys()].at(-1) ?? '';
    outcomes.push(await captureFailure({ stack, id, type: template.Resources[id]?.Type ?? '' }, account.stabilize));
  }
  // After a failure, obsolete resources are kept for the rollback.
  if (hasSucceeded()) await removeObsoleteResources(stack, account);
  for (const id of Object.keys(template.Outputs ?? {})) {
    const addOutput = () => {
      requireAccepted(violations, id, 'create');
      return account.outputs.add(stack, id, scope);
    };
    outcomes.push(await captureFailure({ stack, id, type: 'output' }, addOutput));
  }
  return outcomes.filter((failure) => failure !== undefined);
}

async function captureFailure(
  { stack, id, type }: { readonly stack: AssembledStack; readonly id: string; readonly type: string },
  step: () => Promise<void> | void,
): Promise<ResourceFailure | undefined> {
  try {
    await step();
    return undefined;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // The name of a moto error is the AWS error code.
    const message = error instanceof MotoRefused ? `${error.name}: ${error.message}` : error.message;
    return { stack: stack.name, id, type, message, waits: error instanceof ResourceNotCreated };
  }
}

/**
 * Emulates SSM Run Command in a rehearsal (the local emulation of AWS) by running the script in the instance's
 * container.
 */

import { randomUUID } from 'node:crypto';
import { asArray, asObject, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { valueAtPath } from '../../trial/handlers/resource-handler.ts';
import type { CommandResult, EmulatedAccount, InstanceManager, RunningInstance } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { type AwsCall, stringListParameter, stringParameter } from './call.ts';
import { AwsApiError } from './response.ts';
import type { SsmAgents } from './ssm-agent.ts';

/** Simulates eventual consistency: a new invocation is not visible for this long. */
const VISIBILITY_DELAY_MS = 400;
const COMMANDS_MAX = 1000;
/** The AWS default execution timeout. */
const DEFAULT_TIMEOUT_SECONDS = '3600';
const STDOUT_CHARACTERS_MAX = 24_000;
const STDERR_CHARACTERS_MAX = 8_000;
/** The exit code of coreutils `timeout`. */
const EXIT_TIMED_OUT = 124;
const SHELL_SCRIPT = 'AWS-RunShellScript';

interface Invocation {
  readonly commandId: string;
  readonly instanceId: string;
  readonly documentName: string;
  readonly requestedAt: number;
  result?: CommandResult;
}

interface RunCommandDeps {
  readonly machines: Pick<InstanceManager, 'running' | 'run'>;
  readonly agents: SsmAgents;
}

export function runCommandOperations(
  { account, registry }: Pick<EmulatedAccount, 'account' | 'registry'>,
  { machines: instances, agents }: RunCommandDeps,
): Operations {
  const invocations = new Map<string, Invocation>();
  const startInvocation = (
    commandId: string,
    instance: RunningInstance,
    { documentName, script, timeoutSeconds }: Script,
  ) => {
    const { instanceId } = instance;
    const invocation: Invocation = { commandId, instanceId, documentName, requestedAt: Date.now() };
    invocations.set(`${commandId} ${instanceId}`, invocation);
    const [oldest] = invocations.keys();
    if (invocations.size > COMMANDS_MAX && oldest !== undefined) invocations.delete(oldest);
    instances.run(instanceId, script, timeoutSeconds).then(
      (result) => {
        invocation.result = result;
      },
      (error: unknown) => {
        invocation.result = { code: -1, stdout: '', stderr: String(error) };
      },
    );
  };
  return {
    'ssm:SendCommand': async (call) => {
      const script = readScript(call, registry);
      const InstanceIds = instanceIds(call);
      const targetInstances = InstanceIds.map((id) => instances.running.find(({ instanceId }) => instanceId === id));
      for (const instance of targetInstances) {
        // AWS returns the same error for an unknown instance and for an unregistered agent.
        if (instance === undefined || (await agents.offlineReason(instance)) !== undefined) {
          const message = `Instances [[${InstanceIds.join(', ')}]] not in a valid state for account ${account}`;
          throw new AwsApiError('InvalidInstanceId', message);
        }
      }
      const CommandId = randomUUID();
      for (const machine of targetInstances) if (machine !== undefined) startInvocation(CommandId, machine, script);
      const { documentName: DocumentName } = script;
      const RequestedDateTime = Date.now() / 1000;
      return { Command: { CommandId, DocumentName, InstanceIds, RequestedDateTime, Status: 'Pending' } };
    },
    'ssm:GetCommandInvocation': (call) => {
      const invocation = invocations.get(
        `${stringParameter(call, 'CommandId')} ${stringParameter(call, 'InstanceId')}`,
      );
      if (invocation === undefined || Date.now() - invocation.requestedAt < VISIBILITY_DELAY_MS) {
        throw new AwsApiError('InvocationDoesNotExist', 'The command ID and managed node ID do not match.');
      }
      return describeInvocation(invocation);
    },
  };
}

function instanceIds(call: AwsCall): readonly string[] {
  const targets = asArray(call.parameters['Targets'] as TemplateValue).map(asObject);
  const targetIds = targets.filter(({ Key: key }) => key === 'InstanceIds').flatMap(({ Values: ids }) => asArray(ids));
  if (targetIds.length < targets.length)
    throw new AwsApiError('InvalidTarget', 'the rehearsal supports only instance IDs as targets');
  return [...stringListParameter(call, 'InstanceIds'), ...targetIds.map(String)];
}

interface Script {
  readonly documentName: string;
  readonly script: string;
  readonly timeoutSeconds: number;
}

/** Extracts the script from an AWS-RunShellScript request or from a document that the templates define. */
function readScript(call: AwsCall, registry: EmulatedAccount['registry']): Script {
  const documentName = stringParameter(call, 'DocumentName') ?? '';
  if (documentName === SHELL_SCRIPT) {
    const parameters = asObject(call.parameters['Parameters'] as TemplateValue);
    const [seconds = DEFAULT_TIMEOUT_SECONDS] = asArray(parameters['executionTimeout']);
    return { documentName, script: asArray(parameters['commands']).join('\n'), timeoutSeconds: Number(seconds) };
  }
  const documentContent = registry.byPhysicalId(documentName, call.region)?.declared['Content'];
  const steps = asArray(asObject(documentContent)['mainSteps']).map((step) => asObject(asObject(step)['inputs']));
  if (steps.length === 0)
    throw new AwsApiError('InvalidDocument', `Document with name ${documentName} does not exist.`);
  const script = steps.flatMap((inputs) => asArray(inputs['runCommand'])).join('\n');
  return {
    documentName,
    script,
    timeoutSeconds: Number(valueAtPath(steps, '0.timeoutSeconds') ?? DEFAULT_TIMEOUT_SECONDS),
  };
}

function describeInvocation({
  commandId: CommandId,
  instanceId: InstanceId,
  documentName: DocumentName,
  result,
}: Invocation) {
  const commonFields = { CommandId, InstanceId, DocumentName };
  if (result === undefined)
    return { ...commonFields, Status: 'InProgress', StatusDetails: 'InProgress', ResponseCode: -1 };
  const failure = result.code === EXIT_TIMED_OUT ? 'TimedOut' : 'Failed';
  const Status = result.code === 0 ? 'Success' : failure;
  return {
    ...commonFields,
    Status,
    StatusDetails: Status === 'TimedOut' ? 'ExecutionTimedOut' : Status,
    ResponseCode: result.code,
    StandardOutputContent: result.stdout.slice(0, STDOUT_CHARACTERS_MAX),
    StandardErrorContent: result.stderr.slice(0, STDERR_CHARACTERS_MAX),
  };
}

/** Writes the IAM policies of a deploy to files, or uploads them. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { BEFORE_BAKE_VARIABLE } from '../../lib/model/app-protocol.ts';
import { neededBakes } from '../images/needed.ts';
import { loadEnvironment } from '../project/environments.ts';
import { exitOnError } from '../project/options.ts';
import { reportConfigErrors } from '../project/report-errors.ts';
import { isReleaseStack, stacksOf } from '../topology/assembly.ts';
import { synthesizeWorkingTree } from '../topology/synthesize-now.ts';
import { boundaryFiles } from './boundary.ts';
import { deployPolicyFiles, explainUncovered, uncoveredResources } from './deploy-policy.ts';
import { applyBoundaryPolicy, applyDeployPolicy, readAccountSetup } from './setup.ts';
import { explainUnsupportedRoles, requireSupportedRoles } from './unsupported-roles.ts';

const UPLOAD_OUTCOMES = { missing: 'created', outdated: 'updated', current: 'unchanged' } as const;

export interface DeployPolicyOptions {
  /** The environment whose account gets the policies. */
  readonly upload?: string;
  readonly json: boolean;
}

/** @param command reports errors, and exits. */
export function runDeployPolicy({ upload, json }: DeployPolicyOptions, command: Command): Promise<void> {
  if (upload === undefined) return reportConfigErrors(() => writePolicies(json, command));
  return exitOnError(command, uploadPolicies(upload, json));
}

function writePolicies(json: boolean, command: Command): void {
  const stacks = synthesizeWorkingTree();
  const explanation = explainUnsupportedRoles(stacks);
  if (explanation !== undefined) command.error(`error: ${explanation}`);
  const uncovered = uncoveredResources(stacks);
  if (uncovered.length > 0) console.error(`warning: ${explainUncovered(uncovered)}`);
  const files = { ...deployPolicyFiles(stacks), ...boundaryFiles(stacks) };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  const paths = Object.keys(files);
  console.log(json ? JSON.stringify(paths) : paths.map((path) => `wrote ${path}`).join('\n'));
}

/** Unlike an upload of the files, this keeps other projects' statements, and makes the deploy policy require the boundary. */
async function uploadPolicies(name: string, json: boolean): Promise<void> {
  const environment = loadEnvironment(name);
  const bakes = neededBakes(process.cwd(), environment);
  if (!json) console.log('synthesizing the templates');
  const bakesService = bakes.some(({ kinds }) => kinds.includes('service'));
  // The policies must cover the templates as they will be after the bake.
  const allStacks = synthesizeWorkingTree({ [BEFORE_BAKE_VARIABLE]: bakesService ? 'service' : '' });
  // `release pipelines` may deploy these although no bake is due.
  const pipelineStacks = allStacks.filter((stack) => isReleaseStack(stack) && stack.account === environment.account);
  const stacks = [...stacksOf(allStacks, name), ...pipelineStacks];
  requireSupportedRoles(stacks);
  const setup = await readAccountSetup(stacks, allStacks);
  await applyDeployPolicy(setup);
  await applyBoundaryPolicy(setup);
  for (const line of [...setup.bootstrapObstacles, ...setup.bootstrapWarnings]) console.error(`warning: ${line}`);
  if (setup.uncovered.length > 0) console.error(`warning: ${explainUncovered(setup.uncovered)}`);
  const policy = UPLOAD_OUTCOMES[setup.policy];
  const boundary = UPLOAD_OUTCOMES[setup.boundary];
  console.log(
    json ? JSON.stringify({ policy, boundary }) : `deploy policy: ${policy}\npermissions boundary: ${boundary}`,
  );
}

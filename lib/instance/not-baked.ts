/** Rejects the deploy of a stack whose AMI is not built (baked) yet, or contains another release than the sources. */

import { spawnSync } from 'node:child_process';
import { Aws, CfnRule, Fn, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { BAKE_COMMAND, NOT_BAKED_RULE } from '../../regions/baked-images.ts';
import { OLDEST_VERSION, OLDEST_VERSION_COMMIT } from '../../regions/oldest-version.ts';
import { RECORDED_IMAGES_FILE } from '../../regions/releases.ts';
import type { StartImage } from '../model/image/start-image.ts';

/** `git log` stops at the first matching commit, so it normally takes milliseconds. */
const GIT_TIMEOUT_MS = 10_000;

/**
 * A rule that makes CloudFormation reject the stack when a change set is created, before any resource changes. A CDK
 * error annotation is not used, because `cdk synth` and `cdk diff` must work without a bake.
 */
class NotBakedRule extends CfnRule {
  readonly image: StartImage;

  constructor(stack: Stack, image: StartImage) {
    // No region has this name, so the assertion always fails. It refers to the region only because a rule must test a
    // stack input and cannot compare two literals.
    const assert = Fn.conditionEquals(Aws.REGION, 'image-not-baked');
    super(stack, NOT_BAKED_RULE, { assertions: [{ assert, assertDescription: explainRefusal(stack, image) }] });
    this.image = image;
  }
}

/** Adds the rule to the scope's stack, unless the image can be deployed. */
export function rejectDeployUntilBaked(scope: Construct, image: StartImage): void {
  const stack = Stack.of(scope);
  if (image.refusal === undefined || stack.node.tryFindChild(NOT_BAKED_RULE) !== undefined) return;
  new NotBakedRule(stack, image);
}

function explainRefusal({ stackName }: Stack, { id, refusal }: StartImage): string {
  if (refusal === 'not-baked') return `An image for ${stackName} is not baked yet. Run: ${BAKE_COMMAND}`;
  if (refusal === 'too-old')
    return `The image ${id} of ${stackName} is older than ${OLDEST_VERSION}. Deploy ${OLDEST_VERSION} (commit ${OLDEST_VERSION_COMMIT}) first, and then upgrade.`;
  return [
    `The image ${id} of ${stackName} has another release than these sources.`,
    `To deploy them, run: ${BAKE_COMMAND}.`,
    `To deploy without a bake, start from the commit that recorded the image: git ${findCommitArguments(id).join(' ')}`,
  ].join(' ');
}

/**
 * Names the commit that recorded the refused AMIs on standard error. The rule has only the command that finds it,
 * because a template must not depend on the git history. Prints nothing if that history is missing or incomplete.
 * @param root the project root.
 */
export function printRecordingCommit(app: Construct, root: string): void {
  const rules = app.node.children.map(({ node }) => node.tryFindChild(NOT_BAKED_RULE));
  const images = rules.flatMap((rule) => (rule instanceof NotBakedRule ? rule.image : []));
  const image = images.find(({ refusal }) => refusal === 'other-release');
  if (image === undefined) return;
  const git = (...parameters: readonly string[]) =>
    spawnSync('git', parameters, { cwd: root, encoding: 'utf8', timeout: GIT_TIMEOUT_MS }).stdout?.trim();
  // In a shallow clone, the oldest commit seems to have added every line.
  if (git('rev-parse', '--is-shallow-repository') !== 'false') return;
  const commit = git(...findCommitArguments(image.id));
  if (!commit) return;
  console.error(
    `The recorded service images have another release than these sources, so a plain cdk deploy needs a bake: ${BAKE_COMMAND}. To deploy without one, start from commit ${commit}, which recorded them.`,
  );
}

/** The `commit` in a release's record will not do: it precedes the bake, so it still has the previous AMIs. */
function findCommitArguments(imageId: string): readonly string[] {
  return ['log', '-1', '--format=%h', '-S', imageId, '--', RECORDED_IMAGES_FILE];
}

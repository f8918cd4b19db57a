/** Builds the release, creates a CDK app's stacks, validates them and writes the cloud assembly. */

import { App, Validations } from 'aws-cdk-lib';
import { buildRelease } from '../cli/release/build.ts';
import { printRecordingCommit } from '../lib/instance/not-baked.ts';
import { removeValidationReport } from '../lib/model/app-protocol.ts';
import type { Release } from '../lib/model/image/machine-image.ts';
import { readImageComponents } from '../regions/image-components.ts';
import { readImagePatch } from '../regions/image-patch.ts';

/** @param createStacks adds the stacks to the app. Their instances run `release`. */
export async function synthesize(createStacks: (app: App, release: Release) => void): Promise<void> {
  const root = process.cwd();
  const imagePatch = readImagePatch(root);
  const imageComponents = readImageComponents(root);
  const release = { ...buildRelease({ root, releases: `${root}/dist` }), imageComponents };
  // Stack traces and tree metadata are disabled because they slow down synthesis. Stack traces also contain the
  // checkout's path, which makes the output irreproducible. Nothing uses the tree metadata.
  const context = { 'aws:cdk:disable-creation-stack-traces': true };
  // Otherwise the CDK would synthesize on exit, even after `createStacks` has thrown.
  const autoSynth = false;
  const app = new App({ autoSynth, stackTraces: false, treeMetadata: false, analyticsReporting: false, context });
  // CDK_VALIDATION=false disables the CDK's built-in validation. Skip loading cdk-nag in that case too.
  if (process.env['CDK_VALIDATION'] !== 'false') {
    const { AwsSolutionsChecks } = await import('cdk-nag');
    Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
  }
  createStacks(app, { ...release, imagePatch });
  printRecordingCommit(app, root);
  removeValidationReport(app.outdir);
  app.synth();
}

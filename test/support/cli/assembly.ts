/** Synthesizes small CDK cloud assemblies for tests of the code that reads them. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App, Stack, type StackProps } from 'aws-cdk-lib';

export interface TestAssembly {
  readonly folder: string;
  remove(): void;
}

/** Adds a test's resources to a stack. */
export type Build = (stack: Stack, app: App) => void;

/**
 * Synthesizes an assembly whose stacks are in one account.
 * @param stacks keyed by stack name, such as `prod-us-east-1-secrets`, from which the region is parsed.
 */
export function writeAssembly(account: string, stacks: Readonly<Record<string, Build>>): TestAssembly {
  const folder = mkdtempSync(join(tmpdir(), 'picl-idp-assembly-'));
  // CDK's template validation would take longer than all of these tests.
  process.env['CDK_VALIDATION'] = 'false';
  const context = { '@aws-cdk/core:bootstrapQualifier': 'piclidp' };
  const app = new App({ outdir: folder, analyticsReporting: false, context });
  for (const [name, build] of Object.entries(stacks)) {
    const [region = 'us-east-1'] = /[a-z]{2}-[a-z]+-\d/.exec(name) ?? [];
    const props: StackProps = { env: { account, region } };
    build(new Stack(app, name, props), app);
  }
  app.synth();
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

/** Lets `cdk ls` skip validation, without leaving an assembly that could be deployed unvalidated. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { App } from 'aws-cdk-lib';
import { NOT_VALIDATED_RULE, VALIDATION_REPORT_FILE } from '../cli/topology/validation-report.ts';

/** The files of a `Stage` are in a subfolder. */
const VALIDATED_FILE = /^(assembly-.*\/)?manifest\.json$|\.(template|metadata)\.json$/;

const NOT_VALIDATED_REPORT = JSON.stringify({
  version: '1.0.0',
  pluginReports: [
    {
      pluginName: 'picl-idp',
      conclusion: 'failure',
      violations: [
        {
          ruleName: NOT_VALIDATED_RULE,
          description: '`cdk ls` wrote this assembly without validating it. Run `npx cdk synth` first.',
          severity: 'fatal',
          // An empty path applies to every stack.
          violatingConstructs: [{ constructPath: '' }],
        },
      ],
    },
  ],
});

/** Whether `cdk ls` runs the app. Returns false if that cannot be determined. */
export function isListing(app: App): boolean {
  if (app.node.tryGetContext('aws:cdk:bundling-stacks')?.length !== 0) return false;
  // `cdk validate` and `cdk rollback` pass the same context as `cdk ls`, but read the validation report. Only the
  // CLI's command line tells them apart. Its lock file holds its process id.
  try {
    const pid = readFileSync(join(app.outdir, 'synth.lock'), 'utf8');
    const words =
      process.platform === 'linux'
        ? readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
        : execFileSync('ps', ['-ww', '-o', 'args=', '-p', pid], { encoding: 'utf8' }).split(/\s/);
    return words.includes('ls') || words.includes('list');
  } catch {
    return false;
  }
}

/**
 * Writes the assembly without validation. If that changes nothing, the previous validation report still holds.
 * Otherwise the report makes `cdk deploy --app cdk.out` fail.
 */
export function synthesizeForListing(app: App): void {
  const reportFile = join(app.outdir, VALIDATION_REPORT_FILE);
  const previousReport = existsSync(reportFile) ? readFileSync(reportFile) : NOT_VALIDATED_REPORT;
  const previousHash = hashOfAssembly(app.outdir);
  // Synthesis may fail or be interrupted after it has changed a template.
  writeFileSync(reportFile, NOT_VALIDATED_REPORT);
  process.env['CDK_VALIDATION'] = 'false';
  app.synth();
  // The CDK writes a report of its own if a construct has a warning.
  writeFileSync(reportFile, hashOfAssembly(app.outdir) === previousHash ? previousReport : NOT_VALIDATED_REPORT);
}

/** With validation turned off, the CDK would leave the report of an earlier `cdk ls` in place, and the CLI would fail. */
export function removeValidationReport(app: App): void {
  rmSync(join(app.outdir, VALIDATION_REPORT_FILE), { force: true });
}

function hashOfAssembly(folder: string): string {
  const hash = createHash('sha256');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => VALIDATED_FILE.test(name));
  for (const name of files.sort()) hash.update(`${name}\0`).update(readFileSync(join(folder, name)));
  return hash.digest('hex');
}

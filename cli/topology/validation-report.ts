/** Judges the CDK's validation report of a project's app by our stacks alone. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { VALIDATION_REPORT_FILE } from '../../lib/model/app-protocol.ts';
import type { AssembledStack } from './assembly.ts';

const violationSchema = z.looseObject({
  ruleName: z.string(),
  description: z.string(),
  severity: z.string(),
  suggestedFix: z.string().optional(),
  violatingConstructs: z.array(z.looseObject({ constructPath: z.string().optional() })),
});
const pluginSchema = z.looseObject({
  pluginName: z.string(),
  conclusion: z.string(),
  violations: z.array(violationSchema),
  /** Has `error` if the plugin itself has failed. */
  metadata: z.record(z.string(), z.unknown()).optional(),
});
const reportSchema = z.looseObject({ pluginReports: z.array(pluginSchema) });
type Violation = z.infer<typeof violationSchema>;

interface Judgment {
  readonly isValid: boolean;
  /** The warnings and errors of our stacks, one per line. */
  readonly messages: string;
}

/**
 * A plugin has one conclusion for the whole app. If only other stacks have errors, this removes our warnings from its
 * report, because the CDK CLI refuses to deploy a stack with any finding of a failed plugin.
 */
export function judgeValidationReport(folder: string, stacks: readonly AssembledStack[]): Judgment {
  const file = join(folder, VALIDATION_REPORT_FILE);
  if (!existsSync(file)) return { isValid: true, messages: '' };
  const report = reportSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  // A finding without a construct applies to every stack.
  const isOurPath = ({ constructPath }: Violation['violatingConstructs'][number]) =>
    !constructPath || stacks.some(({ name }) => `${constructPath}/`.startsWith(`${name}/`));
  const isOurs = ({ violatingConstructs }: Violation) =>
    violatingConstructs.length === 0 || violatingConstructs.some(isOurPath);
  const lines: string[] = [];
  let isValid = true;
  for (const plugin of report.pluginReports) {
    const ours = plugin.violations.filter(isOurs);
    for (const { severity, ruleName, description, suggestedFix = '', violatingConstructs } of ours) {
      const paths = violatingConstructs.filter(isOurPath).map(({ constructPath }) => constructPath);
      lines.push(
        `${severity}: ${paths.join(', ') || 'the app'}: ${description} (${ruleName}) ${suggestedFix}`.trimEnd(),
      );
    }
    if (plugin.conclusion !== 'failure') continue;
    const others = plugin.violations.filter((violation) => !isOurs(violation));
    if (isFailureOfOthers(ours, others)) plugin.violations = others;
    else {
      isValid = false;
      lines.push(`validation failed: ${plugin.pluginName} ${plugin.metadata?.['error'] ?? ''}`.trimEnd());
    }
  }
  if (isValid) writeFileSync(file, JSON.stringify(report, undefined, 2));
  return { isValid, messages: lines.map((line) => `${line}\n`).join('') };
}

/** A plugin can also fail on warnings alone, or without any finding. */
function isFailureOfOthers(ours: readonly Violation[], others: readonly Violation[]): boolean {
  if (others.some(isError)) return !ours.some(isError);
  return others.length > 0 && ours.length === 0;
}

function isError({ severity }: Violation): boolean {
  return severity !== 'warning' && severity !== 'info';
}

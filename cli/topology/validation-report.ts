/** The report by which `cdk ls` marks an assembly that it has not validated. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The CDK CLI fails a deploy if this file of the assembly reports a failure. */
export const VALIDATION_REPORT_FILE = 'validation-report.json';
export const NOT_VALIDATED_RULE = 'NotValidated';

export function isMarkedNotValidated(assembly: string): boolean {
  const file = join(assembly, VALIDATION_REPORT_FILE);
  return existsSync(file) && readFileSync(file, 'utf8').includes(`"${NOT_VALIDATED_RULE}"`);
}

/** Suppresses cdk-nag and CDK validation findings on a construct, with a reason for each. */

import { Validations } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

/** @param findings maps each finding ID to a one-sentence reason. */
export function acknowledge(scope: IConstruct, findings: Readonly<Record<string, string>>): void {
  const { stackTraceLimit } = Error;
  // The CDK would record a stack trace for each finding, which is slow and makes the output depend on the checkout's
  // path.
  Error.stackTraceLimit = 0;
  try {
    for (const [id, reason] of Object.entries(findings)) Validations.of(scope).acknowledge({ id, reason });
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

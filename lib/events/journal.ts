/**
 * The journal, a log group that records a region's account deletions, verifications and password changes. It is kept
 * outside Cassandra so that restoring a backup cannot undo those changes.
 */

import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { JOURNAL_DAYS, journalName } from '../model/names.ts';
import { retainWith } from '../retention.ts';

/**
 * Resources: a log group, retained if `keepsData` is set. The service that writes accounts can append to the log group.
 * No instance can read, change or delete its entries.
 * Failure behavior: during a CloudWatch outage, changes that are not yet in the journal wait in Cassandra for up to a
 * month.
 */
export class Journal extends Construct {
  constructor(scope: Construct, id: string, { environment }: { readonly environment: Environment }) {
    super(scope, id);
    const logGroupName = journalName(environment);
    retainWith(environment, new CfnLogGroup(this, 'Log', { logGroupName, retentionInDays: JOURNAL_DAYS }));
  }
}

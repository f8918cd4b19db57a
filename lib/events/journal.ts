/**
 * A region's journal of account deletions, verifications and password changes, which a Cassandra restore must not undo.
 */

import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { JOURNAL_DAYS, journalName } from '../names.ts';
import { retainWith } from '../retention.ts';

/**
 * Resources: a log group, retained if `keepsData` is set. Dbwriters can append to it; no instance can read, change or
 * delete it.
 * Failure behavior: during a CloudWatch outage, events stay in the feed in Cassandra for up to a month.
 */
export class Journal extends Construct {
  constructor(scope: Construct, id: string, { environment }: { readonly environment: Environment }) {
    super(scope, id);
    const logGroupName = journalName(environment);
    retainWith(environment, new CfnLogGroup(this, 'Log', { logGroupName, retentionInDays: JOURNAL_DAYS }));
  }
}

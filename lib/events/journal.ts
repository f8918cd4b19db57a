/** The journal of a region: deletions, verifications and new passwords, for a ring that is put back to a backup. */

import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { JOURNAL_DAYS, journalName } from '../names.ts';
import { retainWith } from '../retention.ts';

/**
 * Resources: a log group, retained where data are. Dbwriters may add to it, and no machine may read, change or delete it.
 * Failure behaviour: while CloudWatch is away, events wait in the ring's feed, for a month.
 */
export class Journal extends Construct {
  constructor(scope: Construct, id: string, { environment }: { readonly environment: Environment }) {
    super(scope, id);
    const logGroupName = journalName(environment);
    retainWith(environment, new CfnLogGroup(this, 'Log', { logGroupName, retentionInDays: JOURNAL_DAYS }));
  }
}

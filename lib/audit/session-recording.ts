/** Records SSM shell sessions in environments with `security.recordSessions`. */

import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { CfnDocument } from 'aws-cdk-lib/aws-ssm';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { sessionDocumentName, sessionLogName } from '../model/names.ts';
import { retainWith } from '../retention.ts';

/** As long as the trail, which records who started each session. */
const RETENTION_DAYS = 400;

export interface SessionRecordingProps {
  readonly environment: Environment;
}

/**
 * A region's session document. A shell that is opened with it streams its input and output to CloudWatch Logs. The
 * account's shared preferences (`SSM-SessionManagerRunShell`) are not changed. SSM cannot record port forwarding.
 * Resources: the document, and a log group that is retained if `keepsData` is set.
 * Failure behavior: if the SSM agent cannot reach CloudWatch Logs, the session opens without being recorded.
 */
export class SessionRecording extends Construct {
  constructor(scope: Construct, id: string, { environment }: SessionRecordingProps) {
    super(scope, id);
    const logGroupName = sessionLogName(environment);
    retainWith(environment, new CfnLogGroup(this, 'Log', { logGroupName, retentionInDays: RETENTION_DAYS }));
    new CfnDocument(this, 'Document', {
      name: sessionDocumentName(environment),
      documentType: 'Session',
      updateMethod: 'NewVersion',
      // The document has no parameters, so a caller cannot override these inputs.
      content: {
        schemaVersion: '1.0',
        description: `A recorded shell on an instance of ${environment.name}`,
        sessionType: 'Standard_Stream',
        inputs: {
          cloudWatchLogGroupName: logGroupName,
          cloudWatchStreamingEnabled: true,
          // These two would require a customer managed key and a bucket. CloudWatch Logs encrypts all data regardless.
          cloudWatchEncryptionEnabled: false,
          s3EncryptionEnabled: false,
          runAsEnabled: false,
        },
      },
    });
  }
}

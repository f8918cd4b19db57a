/** The alarm on unexpected reads of the keyring and the signing keys. */

import { CfnRule } from 'aws-cdk-lib/aws-events';
import type { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { secretName } from '../model/names.ts';
import { secretDeclarations } from '../model/secret-declarations.ts';
import type { Alarms } from '../monitoring/alarms.ts';

/** Long enough to include a data point that arrives late. */
const PERIOD_SECONDS = 300;

interface KeyReadAlarmOptions {
  readonly environment: Environment;
  readonly region: Region;
  /** The roles of the region's dbwriters and keysigners. */
  readonly readerRoleArns: readonly string[];
}

/**
 * Adds the alarm for one region. Each region with replicas needs it, because CloudTrail reports a read only there.
 * Resources: an EventBridge rule without targets, and an alarm on the number of events that it matches.
 * Failure behavior: without a trail that records reads, no event arrives and the alarm stays silent. `picl-idp doctor`
 * checks the trail.
 */
export function addKeyReadAlarm(scope: Construct, alarms: Alarms, options: KeyReadAlarmOptions): void {
  const { environment } = options;
  const rule = new CfnRule(scope, 'KeyReads', {
    description: `Unexpected reads of the keyring or a signing key of ${environment.name}`,
    // A rule in the state ENABLED receives no read-only CloudTrail events.
    state: 'ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS',
    eventPattern: keyReadPattern(options),
  });
  alarms.add('KeyRead', {
    title: 'Keyring or signing key was read',
    metric: { namespace: 'AWS/Events', name: 'TriggeredRules', statistic: 'Sum', dimensions: { RuleName: rule.ref } },
    when: 'above',
    threshold: 0,
    periods: 1,
    periodSeconds: PERIOD_SECONDS,
  });
}

function keyReadPattern({ environment, region, readerRoleArns }: KeyReadAlarmOptions) {
  const keys = secretDeclarations(environment).filter(({ kind }) => kind === 'sealing-keyring' || kind === 'key-set');
  // A request names a secret by its name, or by its ARN with or without the random suffix.
  const arnPrefix = `arn:aws:secretsmanager:${region.name}:${environment.account}:secret:`;
  const keyIds = keys
    .map((key) => secretName(environment, key.name))
    .flatMap((name) => [name, { prefix: arnPrefix + name }]);
  // `anything-but` never matches a missing field, so each kind of identity needs a case of its own.
  const unexpectedCallers = [
    { userIdentity: { type: [{ 'anything-but': ['AssumedRole', 'AWSService'] }] } },
    { userIdentity: { sessionContext: { sessionIssuer: { arn: [{ 'anything-but': readerRoleArns }] } } } },
    // Instances always use the VPC endpoint, so these two cases catch their credentials being used elsewhere.
    { userIdentity: { type: ['AssumedRole'] }, vpcEndpointId: [{ exists: false }] },
    { userIdentity: { type: ['AssumedRole'] }, vpcEndpointAccountId: [{ 'anything-but': [environment.account] }] },
    { userIdentity: { type: ['AWSService'], invokedBy: [{ 'anything-but': ['secretsmanager.amazonaws.com'] }] } },
  ];
  return {
    source: ['aws.secretsmanager'],
    detail: {
      // A new replica counts as a read, because its region may have no alarm.
      eventName: ['GetSecretValue', 'BatchGetSecretValue', 'ReplicateSecretToRegions'],
      // The event of a batch read with filters does not say which secrets matched.
      requestParameters: {
        $or: [{ secretId: keyIds }, { secretIdList: keyIds }, { filters: { key: [{ exists: true }] } }],
      },
      // Not verified on AWS: `$or` beside other fields. EventBridge documents it, but cdk-preflight expects
      // "Unrecognized match type". If so, split the rule.
      $or: unexpectedCallers,
    },
  };
}

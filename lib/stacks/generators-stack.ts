/**
 * The stack with the load test's generator instances and its mail sink, which captures email for the generators to
 * read.
 */

import type { Construct } from 'constructs';
import { twoRegionsOf } from '../../regions/derived.ts';
import { Generators } from '../generators/generators.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { INBOX_PORT, LOG_PORT } from '../model/ports.ts';
import { allow } from '../network/security-group.ts';
import { MailSink } from '../services/mail-sink.ts';
import type { LogsStack } from './logs-stack.ts';
import type { NetworkStack } from './network-stack.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';

export interface GeneratorsStackProps extends RegionStackProps {
  readonly networkStack: NetworkStack;
  readonly logsStack: LogsStack;
  readonly image: StartImage;
}

export class GeneratorsStack extends RegionStack {
  constructor(scope: Construct, props: GeneratorsStackProps) {
    const { environment, region, networkStack, logsStack, image } = props;
    super(scope, 'generators', props, `The load generators and mail sink of ${environment.name}.`);
    const { generators: size } = twoRegionsOf(environment);
    if (size === undefined) throw new RangeError(`${environment.name} has no generators`);
    const commonProps = {
      environment,
      region,
      network: networkStack.network,
      endpoints: networkStack.endpoints.securityGroup,
      image,
    };
    const generators = new Generators(this, 'Generators', { ...commonProps, size });
    const sink = new MailSink(this, 'MailSink', commonProps);
    allow(this, 'GeneratorsToInbox', {
      from: generators.instanceSecurityGroup,
      to: sink.balancerSecurityGroup,
      port: INBOX_PORT,
      reason: 'reading test emails',
    });
    const toLogs = { to: logsStack.routers.balancerSecurityGroup, port: LOG_PORT, reason: 'log shipping' };
    allow(this, 'GeneratorsToLogs', { from: generators.instanceSecurityGroup, ...toLogs });
    allow(this, 'SinkToLogs', { from: sink.instanceSecurityGroup, ...toLogs });
  }
}

/** The stack with a region's public DNS records, WAF and SES resources. */

import type { Construct } from 'constructs';
import { twoRegionsOf } from '../../regions/derived.ts';
import { Firewall } from '../edge/firewall.ts';
import { Mail } from '../edge/mail.ts';
import { PublicNames } from '../edge/public-names.ts';
import { RegionStack, type RegionStackProps } from './region-stack.ts';
import type { ServicesStack } from './services-stack.ts';

export interface EdgeStackProps extends RegionStackProps {
  readonly servicesStack: ServicesStack;
  /** The load generators' public IP addresses, which are exempt from the WAF rate limit. */
  readonly generatorAddresses: readonly string[];
}

export class EdgeStack extends RegionStack {
  readonly names: PublicNames;
  readonly firewall: Firewall;
  readonly mail: Mail | undefined;

  constructor(scope: Construct, props: EdgeStackProps) {
    const { environment, region, servicesStack, generatorAddresses } = props;
    super(scope, 'edge', props, `The internet-facing resources of ${environment.name} in ${region.name}.`);
    const { balancer: accountsLoadBalancer } = servicesStack.webhead;
    const tokenLoadBalancer = servicesStack.tokenserver.balancer;
    const { accountsName, tokensName } = environment;
    this.names = new PublicNames(this, 'Names', {
      environment,
      region,
      balancer: accountsLoadBalancer,
      name: accountsName,
    });
    new PublicNames(this, 'TokenNames', { environment, region, balancer: tokenLoadBalancer, name: tokensName });
    this.firewall = new Firewall(this, 'Firewall', {
      environment,
      region,
      balancerArns: { OfBalancer: accountsLoadBalancer.arn, OfTokenBalancer: tokenLoadBalancer.arn },
      requestsPerAddressMax: twoRegionsOf(environment).requestsPerAddressMax,
      spared: generatorAddresses,
    });
    this.mail = environment.mail.via === 'ses' ? new Mail(this, 'Mail', { environment, region }) : undefined;
  }
}

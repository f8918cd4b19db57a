/**
 * Implements DescribeTargetHealth in a rehearsal (the local emulation of AWS). It returns the results of real health
 * checks, because moto (the AWS API mock) reports every target as healthy.
 */

import type { LoadBalancers, TargetHealth } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { stringParameter } from './call.ts';

const REASONS = {
  initial: { Reason: 'Elb.InitialHealthChecking', Description: 'Initial health checks in progress' },
  unhealthy: { Reason: 'Target.FailedHealthChecks', Description: 'Health checks failed' },
  healthy: {},
  draining: { Reason: 'Target.DeregistrationInProgress', Description: 'Target deregistration is in progress' },
} as const;

export function loadBalancerOperations({ health }: Pick<LoadBalancers, 'health'>): Operations {
  return {
    'elasticloadbalancing:DescribeTargetHealth': (call) => {
      const arn = stringParameter(call, 'TargetGroupArn');
      const groupTargets = health().filter(({ targetGroupArn }) => targetGroupArn === arn);
      // The target group is unused or does not exist. Moto handles both cases.
      if (groupTargets.length === 0) return undefined;
      const requestedIds = Object.entries(call.parameters).flatMap(([name, value]) =>
        /^Targets\.member\.\d+\.Id$/.test(name) ? [value] : [],
      );
      const matchingTargets = groupTargets.filter(
        ({ targetId }) => requestedIds.length === 0 || requestedIds.includes(targetId),
      );
      return { TargetHealthDescriptions: { member: matchingTargets.map(describeTarget) } };
    },
  };
}

function describeTarget({ targetId, port, state }: TargetHealth) {
  return {
    Target: { Id: targetId, Port: port },
    HealthCheckPort: port,
    TargetHealth: { State: state, ...REASONS[state] },
  };
}

/** Deploys each environment to moto and checks that every instance can reach the endpoints named in its settings. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { createDeployment, type Deployment, type ResourceFailure } from '../../../tools/trial/deploy.ts';
import { fillMysqlSecrets, prepareAccount } from '../../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';
import { endpointsCalled } from './support/callers.ts';
import {
  type Environment,
  findUnreachableEndpoints,
  findUnreachableTargets,
  readEnvironment,
} from './support/reachability.ts';

/** The deployment takes about 20 s on an idle host. */
const DEPLOY_TIMEOUT_MS = 400_000;

describe.each(['dev', 'loadtest', 'prod'])('in %s', (name) => {
  let moto: Moto;
  let deployment: Deployment;
  let faults: readonly ResourceFailure[];
  let environment: Environment;
  beforeAll(async () => {
    const { account, publicZone } = fixtureEnvironment(name);
    const stacks = stacksOf(sharedStacks(), name);
    moto = await startMoto({ accountId: account, managedPolicies: true });
    await prepareAccount(moto, stacks, [publicZone]);
    deployment = createDeployment(moto);
    // Prod gets Sync storage by an update, as a deployment of an earlier release does.
    const earlier = name === 'prod' ? stacksAfter({ 'prod.shape.twoRegions.sync': undefined }, name) : [];
    faults = [
      ...(await deployment.deploy(earlier)),
      ...(await deployment.deploy(stacks, (stack) => fillMysqlSecrets(moto, stack))),
    ];
    environment = readEnvironment(deployment.registry);
  }, MOTO_START_TIMEOUT_MS + DEPLOY_TIMEOUT_MS);
  afterAll(() => moto?.stop());

  test('every resource is created', () => expect(faults).toEqual([]));

  test('every configured endpoint resolves, has a listener, and is allowed by routes and security groups', () => {
    expect(environment.callers.flatMap(endpointsCalled).length).toBeGreaterThan(0);
    expect(findUnreachableEndpoints(environment)).toEqual([]);
  });

  test.each([
    ['a rule', 'AWS::EC2::SecurityGroupEgress', 'no egress rule'],
    ['a route', 'AWS::EC2::Route', 'no route'],
    ['a DNS record', 'AWS::Route53::RecordSet', 'no such name'],
    ['a listener', 'AWS::ElasticLoadBalancingV2::Listener', 'no listener at'],
  ])('detects %s that is missing', (_, type, fault) => {
    if (name === 'dev' && type !== 'AWS::EC2::Route') return; // The box calls only AWS APIs.
    const { registry } = deployment;
    const without = { ...registry, ofType: (one: string) => (one === type ? [] : registry.ofType(one)) };
    expect(findUnreachableEndpoints(readEnvironment(without)).join('\n')).toContain(fault);
  });

  test('every load balancer can reach its targets on a port that they listen on', () =>
    expect(findUnreachableTargets(environment, deployment.registry)).toEqual([]));
});

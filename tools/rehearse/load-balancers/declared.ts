/**
 * Reads load balancers, listeners and target groups from the templates deployed in a rehearsal (the local emulation of
 * AWS).
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import type { CreatedResource, ResourceRegistry } from '../../trial/resource-registry.ts';
import type { NetworkInterface } from '../types.ts';
import { loadBalancerInterfaces } from './links.ts';

export interface LoadBalancer {
  /** The display name and network namespace name, such as `webhead-balancer.us-east-1`. */
  readonly name: string;
  readonly region: string;
  /** For example `web-1.us-east-1.elb.amazonaws.com`. */
  readonly dnsName: string;
  readonly kind: 'application' | 'network';
  readonly links: readonly NetworkInterface[];
  readonly idleTimeoutSeconds: number;
  /** Whether to drop headers whose names contain characters other than letters, digits and hyphens. */
  readonly dropsInvalidHeaders: boolean;
  readonly listeners: readonly Listener[];
  /** The target groups that the listeners forward to. */
  readonly groups: readonly TargetGroup[];
}

export interface Listener {
  readonly port: number;
  readonly protocol: 'HTTP' | 'HTTPS' | 'TCP';
  /** The domain names of all its certificates. Empty without TLS. */
  readonly certificateNames: readonly string[];
  /** The first matching rule applies. */
  readonly rules: readonly Rule[];
  readonly defaultAction: Action;
}

export interface Rule {
  /** Path patterns, with the wildcards `*` and `?`. */
  readonly paths: readonly string[];
  readonly action: Action;
}

export type Action =
  | { readonly type: 'forward'; readonly group: string }
  | {
      readonly type: 'redirect';
      readonly protocol: string;
      readonly port: string;
      readonly status: number;
    }
  | { readonly type: 'fixed-response'; readonly status: number; readonly contentType: string; readonly body: string };

export interface TargetGroup {
  readonly arn: string;
  /** The target group name, which is unique per region. */
  readonly name: string;
  readonly protocol: 'HTTP' | 'HTTPS' | 'TCP';
  readonly usesLeastOutstandingRequests: boolean;
  /** How long in-flight requests may continue after a target is deregistered. */
  readonly deregistrationDelaySeconds: number;
  readonly check: HealthCheck;
}

export interface HealthCheck {
  readonly protocol: 'HTTP' | 'HTTPS' | 'TCP';
  readonly path: string;
  /** Undefined means the traffic port. */
  readonly port: number | undefined;
  /** Success codes in AWS syntax: `200`, `200,204` or `200-299`. */
  readonly codes: string;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly healthyThreshold: number;
  readonly unhealthyThreshold: number;
}

/**
 * Reads all load balancers.
 * @throws RangeError for a feature that the proxy cannot emulate.
 */
export function readLoadBalancers(registry: ResourceRegistry): readonly LoadBalancer[] {
  const resourcesOfBalancer = (type: string, balancer: CreatedResource) =>
    registry.ofType(type).filter(({ declared }) => declared['LoadBalancerArn'] === balancer.physicalId);
  return registry.ofType('AWS::ElasticLoadBalancingV2::LoadBalancer').map((balancer) => {
    const { region } = balancer.stack;
    const attributes = readAttributes(balancer.declared['LoadBalancerAttributes']);
    const listeners = resourcesOfBalancer('AWS::ElasticLoadBalancingV2::Listener', balancer).map((listener) =>
      readListener(registry, listener),
    );
    const groups = new Set(
      listeners
        .flatMap(({ rules, defaultAction }) => [defaultAction, ...rules.map((rule) => rule.action)])
        .flatMap((action) => (action.type === 'forward' ? [action.group] : [])),
    );
    return {
      name: `${readableName(balancer.id)}.${region}`,
      region,
      dnsName: String(balancer.attributes['DNSName']),
      kind: balancer.declared['Type'] === 'network' ? 'network' : 'application',
      links: loadBalancerInterfaces(registry, balancer),
      idleTimeoutSeconds: Number(attributes['idle_timeout.timeout_seconds'] ?? 60),
      dropsInvalidHeaders: attributes['routing.http.drop_invalid_header_fields.enabled'] === 'true',
      listeners,
      groups: registry
        .ofType('AWS::ElasticLoadBalancingV2::TargetGroup')
        .filter(({ stack, physicalId }) => stack.region === region && groups.has(targetGroupName(physicalId)))
        .map(readTargetGroup),
    };
  });
}

/** Drops the CDK's hash suffix and converts to kebab case: `WebheadBalancerF0CFACF2` becomes `webhead-balancer`. */
export function readableName(id: string): string {
  return id
    .replace(/[0-9A-F]{8}$/, '')
    .replace(/(?<=[a-z0-9])(?=[A-Z])/g, '-')
    .toLowerCase();
}

function readListener(registry: ResourceRegistry, listener: CreatedResource): Listener {
  const { Port: port, Protocol: protocol, Certificates: certificates, DefaultActions: actions } = listener.declared;
  const additionalCertificates = registry
    .ofType('AWS::ElasticLoadBalancingV2::ListenerCertificate')
    .filter(({ declared }) => declared['ListenerArn'] === listener.physicalId)
    .flatMap(({ declared }) => asArray(declared['Certificates']));
  const arns = [...asArray(certificates), ...additionalCertificates].map((certificate) =>
    String(asObject(certificate)['CertificateArn']),
  );
  return {
    port: Number(port),
    protocol: requireOneOf(['HTTP', 'HTTPS', 'TCP'], protocol, 'protocol of a listener'),
    certificateNames: [...new Set(arns.flatMap((arn) => certificateNames(registry, arn, listener.stack.region)))],
    rules: registry
      .ofType('AWS::ElasticLoadBalancingV2::ListenerRule')
      .filter(({ declared }) => declared['ListenerArn'] === listener.physicalId)
      .sort((a, b) => Number(a.declared['Priority']) - Number(b.declared['Priority']))
      .map(({ declared }) => ({
        paths: asArray(declared['Conditions']).flatMap(readPathPatterns),
        action: readAction(declared['Actions']),
      })),
    defaultAction: readAction(actions),
  };
}

/** Returns the domain names of an ACM certificate. */
export function certificateNames(registry: ResourceRegistry, arn: string, region: string): readonly string[] {
  const certificate = registry.byPhysicalId(arn, region);
  if (certificate === undefined) throw new RangeError(`no template has the certificate ${arn}`);
  const { DomainName: name, SubjectAlternativeNames: alternativeNames } = certificate.declared;
  return [...new Set([name, ...asArray(alternativeNames)].map(String))];
}

function readPathPatterns(condition: TemplateValue): readonly string[] {
  const { Field: field, PathPatternConfig: config, Values: values } = asObject(condition);
  requireOneOf(['path-pattern'], field, 'condition of a listener rule');
  return asArray(asObject(config)['Values'] ?? values).map(String);
}

function readAction(actions: TemplateValue | undefined): Action {
  const [action] = asArray(actions).map(asObject);
  const type = requireOneOf(['forward', 'redirect', 'fixed-response'], action?.['Type'], 'action of a listener');
  if (type === 'forward') return { type, group: targetGroupName(String(action?.['TargetGroupArn'])) };
  if (type === 'redirect') {
    const {
      Protocol: protocol,
      Port: port,
      StatusCode: status,
      ...unsupportedFields
    } = asObject(action?.['RedirectConfig']);
    if (Object.keys(unsupportedFields).length > 0)
      throw new RangeError(`redirect: got ${Object.keys(unsupportedFields)}, allowed: Protocol, Port, StatusCode`);
    return { type, protocol: String(protocol), port: String(port), status: status === 'HTTP_301' ? 301 : 302 };
  }
  const {
    StatusCode: status,
    ContentType: contentType = 'text/plain',
    MessageBody: body = '',
  } = asObject(action?.['FixedResponseConfig']);
  return { type, status: Number(status), contentType: String(contentType), body: String(body) };
}

function readTargetGroup({ physicalId, declared }: CreatedResource): TargetGroup {
  const attributes = readAttributes(declared['TargetGroupAttributes']);
  const protocol = requireOneOf(['HTTP', 'HTTPS', 'TCP'], declared['Protocol'], 'protocol of a target group');
  return {
    arn: physicalId,
    name: targetGroupName(physicalId),
    protocol,
    usesLeastOutstandingRequests: attributes['load_balancing.algorithm.type'] === 'least_outstanding_requests',
    deregistrationDelaySeconds: Number(attributes['deregistration_delay.timeout_seconds'] ?? 300),
    check: readHealthCheck(declared, protocol),
  };
}

/** Omitted properties get the AWS defaults. */
function readHealthCheck(declared: Properties, protocol: TargetGroup['protocol']): HealthCheck {
  const declaredProtocol = declared['HealthCheckProtocol'] ?? (protocol === 'TCP' ? 'TCP' : 'HTTP');
  const checkProtocol = requireOneOf(['HTTP', 'HTTPS', 'TCP'], declaredProtocol, 'protocol of a health check');
  const port = Number(declared['HealthCheckPort'] ?? Number.NaN);
  const timeoutSeconds = protocol !== 'TCP' ? 5 : checkProtocol === 'TCP' ? 10 : 6;
  return {
    protocol: checkProtocol,
    path: String(declared['HealthCheckPath'] ?? '/'),
    port: Number.isNaN(port) ? undefined : port,
    codes: String(asObject(declared['Matcher'])['HttpCode'] ?? '200'),
    intervalSeconds: Number(declared['HealthCheckIntervalSeconds'] ?? 30),
    timeoutSeconds: Number(declared['HealthCheckTimeoutSeconds'] ?? timeoutSeconds),
    healthyThreshold: Number(declared['HealthyThresholdCount'] ?? 5),
    unhealthyThreshold: Number(declared['UnhealthyThresholdCount'] ?? 2),
  };
}

function readAttributes(list: TemplateValue | undefined): Properties {
  return Object.fromEntries(
    asArray(list).map((attribute) => [String(asObject(attribute)['Key']), asObject(attribute)['Value'] ?? null]),
  );
}

function targetGroupName(arn: string): string {
  return arn.split('/')[1] ?? arn;
}

function requireOneOf<const Value extends string>(
  allowed: readonly Value[],
  actual: TemplateValue | undefined,
  label: string,
): Value {
  const value = allowed.find((candidate) => candidate === actual);
  if (value === undefined)
    throw new RangeError(`${label}: got ${JSON.stringify(actual)}, allowed: ${allowed.join(', ')}`);
  return value;
}

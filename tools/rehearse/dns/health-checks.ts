/**
 * Emulates Route 53 health checks in a rehearsal (the local emulation of AWS). They probe endpoints from the internet
 * and control DNS failover.
 */

import { request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import type { Moto } from '../../moto/moto.ts';
import { HEALTH_CHECK_SPEEDUP } from '../load-balancers/haproxy-config.ts';

/** Route 53 allows four seconds to connect and two more for the response. */
const RESPONSE_TIMEOUT_MS = 6000;
/** Route 53 is global, but moto requires a region. */
const REGION = 'us-east-1';
/** How often the health check configuration is reloaded. */
const RELOAD_INTERVAL_MS = 2000;

export interface HealthChecks {
  /** A new or unknown check is healthy until it reaches its failure threshold. */
  isHealthy(id: string): boolean;
  /** Reloads the health checks from moto. */
  refresh(): Promise<void>;
  close(): void;
}

/** Resolves a name as an internet client would. */
type Resolve = (name: string) => string | undefined;

interface Check {
  config: Properties;
  /** The status from the probes, before `Inverted` is applied. */
  isPassing: boolean;
  /** The number of consecutive probes that contradict the current status. */
  contraryProbes: number;
  nextAt: number;
  isProbing: boolean;
}

export async function startHealthChecks(moto: Moto, resolve: Resolve): Promise<HealthChecks> {
  const checks = new Map<string, Check>();
  const reloadChecks = async () => {
    const call = { service: 'route53', region: REGION, operation: 'ListHealthChecks', parameters: {} };
    const descriptions = asArray(asObject((await moto.call(call)) as never)['HealthChecks']).map(asObject);
    const ids = new Set(descriptions.map(({ Id: id }) => String(id)));
    for (const id of checks.keys()) if (!ids.has(id)) checks.delete(id);
    for (const { Id: id, HealthCheckConfig: config } of descriptions) {
      const check = checks.get(String(id)) ?? {
        isPassing: true,
        contraryProbes: 0,
        nextAt: 0,
        isProbing: false,
        config: {},
      };
      check.config = asObject(config);
      checks.set(String(id), check);
    }
  };
  const runCheck = async (check: Check) => {
    const { RequestInterval: intervalSeconds = 30, FailureThreshold: threshold = 3 } = check.config;
    check.isProbing = true;
    // Shorten the interval to speed up failover tests. The response timeout stays the same as in Route 53.
    check.nextAt = Date.now() + (Number(intervalSeconds) * 1000) / HEALTH_CHECK_SPEEDUP;
    const passed = await probe(check.config, resolve);
    check.isProbing = false;
    check.contraryProbes = passed === check.isPassing ? 0 : check.contraryProbes + 1;
    if (check.contraryProbes < Number(threshold)) return;
    check.isPassing = passed;
    check.contraryProbes = 0;
  };

  await reloadChecks();
  let lastReloadAt = Date.now();
  const timer = setInterval(() => {
    if (Date.now() - lastReloadAt >= RELOAD_INTERVAL_MS) {
      lastReloadAt = Date.now();
      reloadChecks().catch((error) => console.error(`Route 53 health checks: ${error}`));
    }
    for (const check of checks.values()) if (!check.isProbing && check.nextAt <= Date.now()) void runCheck(check);
  }, 100);
  return {
    isHealthy: (id) => {
      const check = checks.get(id);
      if (check === undefined) return true;
      // A disabled check counts as passing, and `Inverted` still applies to it.
      const { Inverted: isInverted = false, Disabled: isDisabled = false } = check.config;
      return (isDisabled === true || check.isPassing) !== isInverted;
    },
    refresh: reloadChecks,
    close: () => clearInterval(timer),
  };
}

/** Sends one probe. Like Route 53, it does not validate certificates and treats a redirect as success. */
async function probe(config: Properties, resolve: Resolve): Promise<boolean> {
  const { Type: type, FullyQualifiedDomainName: name, IPAddress: ipAddress, Port: port, ResourcePath: path } = config;
  if (type !== 'HTTPS' && type !== 'HTTP') throw new RangeError(`health check: got ${type}, allowed: HTTPS, HTTP`);
  const host = String(name ?? ipAddress);
  const address = typeof ipAddress === 'string' ? ipAddress : resolve(host);
  if (address === undefined) return false;
  const options = {
    host: address,
    port: Number(port ?? (type === 'HTTPS' ? 443 : 80)),
    path: String(path ?? '/'),
    headers: { host, 'user-agent': 'Amazon-Route53-Health-Check-Service', connection: 'close' },
    signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
  };
  return new Promise((done) => {
    const request =
      type === 'HTTP'
        ? requestPlain(options)
        : requestSecure({
            ...options,
            rejectUnauthorized: false,
            servername: config['EnableSNI'] === true ? host : '',
          });
    request.on('error', () => done(false));
    request.on('response', ({ statusCode = 0 }) => {
      done(statusCode >= 200 && statusCode < 400);
      request.destroy();
    });
    request.end();
  });
}

/** Emulates the OpenSearch Service domain for `npm run rehearse`, with a real OpenSearch server behind a TLS proxy. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { asObject } from '../../../cli/topology/assembly.ts';
import { startOpenSearch } from '../../opensearch/server.ts';
import type { CreatedResource, ResourceRegistry } from '../../trial/resource-registry.ts';
import { certificateNames, readableName } from '../load-balancers/declared.ts';
import { startHaproxy } from '../load-balancers/haproxy.ts';
import type { EmulatedAccount, Network } from '../types.ts';
import { openSearchInterface } from './declared.ts';

/** The data directory. A rehearsal has a private `/run`, so the indexed logs are discarded when it exits. */
const FOLDER = '/run/search';
/** The request timeout of Amazon OpenSearch Service. */
const RESPONSE_TIMEOUT_SECONDS = 300;

/**
 * Starts the domain if the templates declare one. A running rehearsal has no internet access, so OpenSearch must be
 * downloaded beforehand with `fetchOpenSearch` (`tools/opensearch/server.ts`).
 */
export async function startOpenSearchDomain(
  { registry, authority: ca }: Pick<EmulatedAccount, 'registry' | 'authority'>,
  { network }: { readonly network: Network },
): Promise<{ close(): Promise<void> }> {
  const [domain, ...extraDomains] = registry.ofType('AWS::OpenSearchService::Domain');
  if (domain === undefined) return { close: () => Promise.resolve() };
  if (extraDomains.length > 0) throw new RangeError('OpenSearch domains: got several, allowed: one');
  const link = openSearchInterface(registry, domain);
  const namespace = `${readableName(domain.id)}.${link.region}`;
  await mkdir(FOLDER, { recursive: true });
  const [opensearch, { certificate, privateKey }] = await Promise.all([
    startOpenSearch(join(FOLDER, 'data')),
    ca.issue(domainHostNames(registry, domain)),
    network.addHost(namespace, [link]),
  ]);
  const control = join(FOLDER, 'control.sock');
  const pem = join(FOLDER, 'domain.pem');
  await writeFile(pem, `${certificate.trim()}\n${privateKey.trim()}\n`, { mode: 0o600 });
  // HAProxy listens in the domain's namespace and connects to OpenSearch in this process's namespace.
  const haproxyConfig = `global
  stats socket ${control} mode 600 level admin
  nbthread 1
  maxconn 1000
defaults
  mode http
  timeout connect 5s
  timeout client ${RESPONSE_TIMEOUT_SECONDS}s
  timeout server ${RESPONSE_TIMEOUT_SECONDS}s
listen domain
  bind ${link.address}:443 namespace ${namespace} ssl crt ${pem} alpn h2,http/1.1
  server opensearch ${new URL(opensearch.url).host}
`;
  const proxy = await startHaproxy(haproxyConfig, { folder: FOLDER, control });
  return {
    close: async () => {
      await proxy.stop();
      await opensearch.stop();
      await network.removeHost(namespace);
    },
  };
}

/** Returns the names in the custom endpoint's certificate, plus the AWS-assigned endpoint. */
function domainHostNames(registry: ResourceRegistry, domain: CreatedResource): readonly string[] {
  const { CustomEndpointCertificateArn: arn } = asObject(domain.declared['DomainEndpointOptions']);
  const customNames = typeof arn === 'string' ? certificateNames(registry, arn, domain.stack.region) : [];
  return [...customNames, String(domain.attributes['DomainEndpoint'])];
}

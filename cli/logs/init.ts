/** `picl-idp logs init`: creates or updates OpenSearch's retention policy, dashboard and index template. */

import { createHash } from 'node:crypto';
import { LINES_INDEX } from '../../app/platform/log-fields.ts';
import type { Output } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { twoRegionsOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { connectTo, connectToEnvironment, type SearchConnection, type SearchResponse } from './connection.ts';
import { retentionPolicy } from './retention.ts';
import { savedObjects } from './saved-objects.ts';
import { logIndexMapping, logIndexTemplate } from './template.ts';

export interface InitOptions {
  readonly url?: string;
  readonly json: boolean;
}

/**
 * The outcome for one resource, as it appears in `--json` output. `already` means that it was up to date, and `missing`
 * that OpenSearch lacks the plugin for it. Only an optional resource can be `failed`.
 */
type State = 'made' | 'changed' | 'already' | 'missing' | 'failed';

const STATE_LABELS: Readonly<Record<State, string>> = {
  made: 'created',
  changed: 'changed',
  already: 'up to date',
  missing: 'not supported by this OpenSearch',
  failed: 'failed',
};
/**
 * Matches the error (status 400) that OpenSearch returns for the API of a plugin that is not installed. Amazon
 * OpenSearch Service has all required plugins.
 */
const MISSING_PLUGIN = /^no handler found/;

/** An OpenSearch resource that this command manages. */
interface ManagedResource {
  readonly name: string;
  /** The desired state. The resource is rewritten when its hash changes. */
  readonly definition: unknown;
  readonly path: string;
  /** Whether a failure is only a warning, because logs are indexed and expired without the resource. */
  readonly isOptional?: boolean;
  /** @param hashMarker the definition's hash, stored with the resource to detect changes */
  write(hashMarker: string, existing: SearchResponse): Promise<void>;
}

interface SavedObjectResult {
  readonly type: string;
  readonly id: string;
  readonly error?: { readonly message: string };
}

/** Idempotent: a resource is written only if it does not exist or differs from this release's definition. */
export async function initializeAndPrint(
  environment: Environment,
  options: InitOptions,
  output: Output,
): Promise<void> {
  // The OpenSearch settings are part of the environment's two-region configuration.
  const { search } = twoRegionsOf(environment);
  const { url, json } = options;
  const connection = url === undefined ? await connectToEnvironment(environment) : connectTo(url);
  try {
    const states: Record<string, State> = {};
    // The template comes last, because log routers start indexing as soon as it exists.
    for (const resource of [
      retentionPolicyResource(connection, search),
      dashboardResource(connection),
      indexTemplateResource(connection, search),
    ]) {
      const state = await reconcile(resource, connection).catch((error: unknown): State => {
        if (!resource.isOptional) throw error;
        const retry = `To try again, run npx picl-idp logs init ${environment.name}`;
        output.error(`warning: cannot set up the ${resource.name}: ${explain(error)}. ${retry}`);
        return 'failed';
      });
      states[resource.name] = state;
      if (!json) output.log(`${resource.name}: ${STATE_LABELS[state]}`);
    }
    if (json) output.log(JSON.stringify({ environment: environment.name, ...states }));
  } finally {
    await connection.close();
  }
}

async function reconcile({ definition, path, write }: ManagedResource, { call }: SearchConnection): Promise<State> {
  const existing = await call('GET', path, { allowed: [400, 404] });
  if (existing.statusCode === 400) {
    if (MISSING_PLUGIN.test(String(Object(existing.body).error))) return 'missing';
    throw new Error(`OpenSearch rejected GET ${path}: ${JSON.stringify(existing.body)}`);
  }
  const hashMarker = `definition ${createHash('sha256').update(JSON.stringify(definition)).digest('hex').slice(0, 12)}`;
  const exists = existing.statusCode !== 404;
  if (exists && JSON.stringify(existing.body).includes(hashMarker)) return 'already';
  await write(hashMarker, existing);
  return exists ? 'changed' : 'made';
}

function indexTemplateResource(
  { call }: SearchConnection,
  domainConfig: { readonly machines: number },
): ManagedResource {
  const definition = logIndexTemplate(domainConfig);
  const path = `/_index_template/${LINES_INDEX}`;
  return {
    // The output label for the index template of the log indices (`LINES_INDEX`).
    name: 'fields of lines',
    definition,
    path,
    write: async (hashMarker) => {
      await call('PUT', path, { body: { ...definition, _meta: { mark: hashMarker } } });
      // Add new fields to existing indices too. If a field's type changed, the request fails with 400 and those indices
      // keep their old mapping.
      await call('PUT', `/${LINES_INDEX}/_mapping`, { body: logIndexMapping(), allowed: [400, 404] });
    },
  };
}

function retentionPolicyResource(
  { call }: SearchConnection,
  domainConfig: { readonly daysKept: number },
): ManagedResource {
  const definition = retentionPolicy(domainConfig);
  const path = `/_plugins/_ism/policies/${LINES_INDEX}`;
  return {
    // The output label for the log retention policy.
    name: `lines are kept for ${domainConfig.daysKept} days`,
    definition,
    path,
    write: async (hashMarker, { statusCode, body: existing }) => {
      const policy = { ...definition, description: `${definition.description} ${hashMarker}` };
      const isNew = statusCode === 404;
      const { _seq_no: sequenceNumber, _primary_term: primaryTerm } = Object(existing);
      const condition = isNew ? '' : `?if_seq_no=${sequenceNumber}&if_primary_term=${primaryTerm}`;
      await call('PUT', path + condition, { body: { policy } });
      const dailyIndices = await call('GET', `/_alias/${LINES_INDEX}`, { allowed: [404] });
      // Existing indices keep the policy that they were created with, so update each one.
      const applyPolicyPath = `/_plugins/_ism/${isNew ? 'add' : 'change_policy'}`;
      for (const index of dailyIndices.statusCode === 404 ? [] : Object.keys(Object(dailyIndices.body))) {
        await call('POST', `${applyPolicyPath}/${index}`, { body: { policy_id: LINES_INDEX } });
      }
    },
  };
}

function dashboardResource({ call }: SearchConnection): ManagedResource {
  const definition = savedObjects();
  const api = '/_dashboards/api/saved_objects';
  const create = async (objects: typeof definition) => {
    const headers = { 'osd-xsrf': 'true' };
    const { body } = await call('POST', `${api}/_bulk_create?overwrite=true`, { body: objects, headers });
    // The status is 200 even if some objects are rejected.
    const results: readonly SavedObjectResult[] = Object(body).saved_objects ?? [];
    const errors = results.flatMap(({ type, id, error }) => (error ? `${type} ${id} (${error.message})` : []));
    if (errors.length > 0) throw new Error(`OpenSearch Dashboards rejected ${errors.join(', ')}`);
  };
  return {
    name: 'searches and dashboard',
    definition,
    path: `${api}/dashboard/${LINES_INDEX}`,
    isOptional: true,
    write: async (hashMarker) => {
      await create(definition.filter(({ type }) => type !== 'dashboard'));
      // Only the dashboard stores the hash, which covers all saved objects, so it is written once the others exist.
      const dashboards = definition.filter(({ type }) => type === 'dashboard');
      await create(
        dashboards.map(({ attributes, ...object }) => ({
          ...object,
          attributes: { ...attributes, description: `${attributes['description']} ${hashMarker}` },
        })),
      );
    },
  };
}

/** Reduces HTTP traffic to the features of the protocol that it uses, so that two clients can be compared. */

import { readFileSync } from 'node:fs';
import { findPorts } from '../../../app/box/network/ports.ts';
import { tryParseJson } from '../../../app/platform/text/json-depth.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { type Message, startRecordingForwarder } from '../../../tools/rigs/recording-forwarder.ts';

export const RECORDING_FILE = 'test/fixtures/firefox-protocol.json';

/**
 * The features of each kind of request. A kind is a method, a route, a scheme and any OAuth grant, as in
 * `GET /v1/account/devices (Bearer fxs)`. A feature starts with `status`, `query`, `field`, `sends` or `receives`.
 */
export type Protocol = Readonly<Record<string, readonly string[]>>;

export interface Recording {
  readonly firefoxVersions: readonly string[];
  readonly requests: Protocol;
}

/** Lists what to ignore, so that an unknown header counts. These serve the connection, caches, or a page's security. */
const GENERIC_REQUEST_HEADER =
  /^(host|connection|content-length|user-agent|accept-(encoding|language)|priority|pragma|cache-control|origin|referer|upgrade-insecure-requests|sec-.*)$/;
const GENERIC_RESPONSE_HEADER =
  /^(connection|keep-alive|transfer-encoding|date|vary|pragma|cache-control|content-(length|type|encoding|security-policy)|strict-transport-security|x-xss-protection|x-(content-type|frame|download)-options|(referrer|permissions|cross-origin-.*)-policy|access-control-.*)$/;

export function readRecording(): Recording {
  return JSON.parse(readFileSync(RECORDING_FILE, 'utf8'));
}

/** Starts a box whose services are all behind one recording proxy. */
export async function startRecordedBox(
  cleanup: AsyncDisposableStack,
): Promise<{ readonly box: TestBox; readonly messages: readonly Message[] }> {
  const front = cleanup.adopt(await startRecordingForwarder(), (forwarder) => forwarder.stop());
  const { port } = await findPorts({ port: 0 });
  front.target = `http://127.0.0.1:${port}`;
  const box = await startBox({ isInMemory: true, parameters: ['--url', front.url, '--port', String(port)] });
  cleanup.defer(async () => void (await box.stop()));
  return { box, messages: front.messages };
}

export function protocolOf(messages: readonly Message[]): Protocol {
  return mergeProtocols(messages.map((message) => ({ [kindOf(message)]: featuresOf(message) })));
}

/** @returns the union, sorted */
export function mergeProtocols(protocols: readonly Protocol[]): Protocol {
  const kinds = new Set(protocols.flatMap(Object.keys).sort());
  const featuresFor = (kind: string) => new Set(protocols.flatMap((protocol) => protocol[kind] ?? []).sort());
  return Object.fromEntries([...kinds].map((kind) => [kind, [...featuresFor(kind)]]));
}

/** @returns `KIND` for each kind of request that `actual` lacks, and `KIND: FEATURE` for each missing feature */
export function listMissing(expected: Protocol, actual: Protocol): readonly string[] {
  return Object.entries(expected).flatMap(([kind, features]) => {
    const present = actual[kind];
    if (present === undefined) return [kind];
    return features.filter((feature) => !present.includes(feature)).map((feature) => `${kind}: ${feature}`);
  });
}

export function kindOf({ method, url, headers, body }: Pick<Message, 'method' | 'url' | 'headers' | 'body'>): string {
  const route = url
    .replace(/\?.*/, '')
    .replace(/^\/1\.5\/\d+/, '/1.5/:uid')
    .replace(/\/storage\/(?!meta\/global|crypto\/keys)[^/]+/, '/storage/:collection')
    .replace(/(?<=:collection)\/.+/, '/:id')
    .replace(/(?<=^\/pages\/assets\/).+(?=\.\w+$)/, '*');
  const grant = Object(tryParseJson(body)).grant_type;
  return `${method} ${route} (${schemeOf(headers.authorization)}${grant === undefined ? '' : `, ${grant}`})`;
}

function schemeOf(authorization: string | undefined): string {
  if (authorization === undefined) return 'anonymous';
  const [scheme = '', credentials = ''] = authorization.split(' ');
  if (scheme !== 'Bearer') return scheme;
  if (/^[0-9a-f]{64}$/.test(credentials)) return 'Bearer refresh token';
  return `Bearer ${/^([a-z]+)_[0-9a-f]+$/.exec(credentials)?.[1] ?? 'access token'}`;
}

function featuresOf({ url, headers, body, status, responseHeaders }: Message): readonly string[] {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const isApi = /^\/(v1|1\.0|1\.5|profile)\//.test(pathname);
  const features: string[] = [];
  // Only a page's script reads the page's query.
  if (isApi) features.push(...[...searchParams.keys()].map((name) => `query ${name}`));
  const content = tryParseJson(body);
  if (!Array.isArray(content)) features.push(...Object.keys(Object(content)).map((name) => `field ${name}`));
  for (const [name, value] of Object.entries(headers)) {
    const isNegotiation = name === 'accept' || name === 'content-type';
    if (isNegotiation && isApi) features.push(`sends ${name}: ${value}`);
    if (!isNegotiation && name !== 'authorization' && !GENERIC_REQUEST_HEADER.test(name))
      features.push(`sends ${name}`);
  }
  // Other errors depend on timing, as when two profiles upload at once.
  if (status >= 400 && status !== 404) return features;
  const received = Object.keys(responseHeaders).filter((name) => isApi && !GENERIC_RESPONSE_HEADER.test(name));
  return [...features, `status ${status}`, ...received.map((name) => `receives ${name}`)];
}

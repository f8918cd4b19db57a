/** Options that several commands share. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { hasMistypedScheme, isHostName, withoutBrackets } from '../platform/http/addresses.ts';

export function jsonOption(): Option {
  return new Option('--json', 'print JSON').default(false);
}

/** Creates a command with the options that select a dbwriter. */
export function dbwriterCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .option('--data <folder>', 'data folder of a box running on this host', defaultDataFolder())
    .option(
      '--dbwriter <url>',
      'URL of remote dbwriters, as configured on them; requires --operator-secret',
      parseOrigin,
    )
    .option(
      '--contact <host:port>',
      'address to connect to instead of the dbwriter URL, for example a tunnel endpoint',
      readEndpoint,
    )
    .option('--operator-secret <reference>', 'secret that signs operator requests: file:/PATH or secretsmanager:NAME');
}

/** Returns a parser for an integer from `min` to `max`. */
export function integerUpTo(max: number, min = 1): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`allowed: an integer from ${min} to ${max}.`);
  };
}

/** Parses a service URL. Keeps the path and drops the query and fragment. */
export function parseServiceUrl(text: string): string {
  const origin = parseOrigin(text);
  return origin + new URL(text).pathname.replace(/\/+$/, '');
}

/** Parses a URL and returns its origin. */
export function parseOrigin(text: string): string {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) throw new InvalidArgumentError('allowed: an http or https URL');
  if (hasMistypedScheme(text.trim()))
    throw new InvalidArgumentError('allowed: a URL with a single https:// or http:// before its host name');
  return url.origin;
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Parses `HOST:PORT`. */
export function readEndpoint(text: string): Endpoint {
  const [, rawHost, port] = /^(\[.*\]|[^:]+):(\d{1,5})$/.exec(text) ?? [];
  const host = rawHost && withoutBrackets(rawHost);
  if (host === undefined || !isHostName(host) || Number(port) < 1 || Number(port) > 65_535) {
    throw new InvalidArgumentError('allowed: HOST:PORT, for example 127.0.0.1:9042.');
  }
  return { host, port: Number(port) };
}

/** The default of `--data`. A box that is configured by variables has its folder in BOX_DATA_FOLDER. */
export function defaultDataFolder(): string {
  return process.env['BOX_DATA_FOLDER'] || 'data';
}

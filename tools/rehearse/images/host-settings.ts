/**
 * Reads the custom CAs, proxies and apt settings that this host uses to download packages. The instance images of
 * `npm run rehearse` contain them only during the build.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface HostSettings {
  /** CA certificates that Debian does not ship, one PEM string each. */
  readonly caCertificates: readonly string[];
  /** Proxy and npm registry variables. */
  readonly environment: Readonly<Record<string, string>>;
  /** Lines of an apt.conf. */
  readonly apt: readonly string[];
}

const SYSTEM_CA_BUNDLE = '/etc/ssl/certs/ca-certificates.crt';
/** The certificates that Debian ships, one per file. */
const DEBIAN_CA_DIRECTORY = '/usr/share/ca-certificates';
/** Environment variables that point to a CA bundle. */
const CA_BUNDLE_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE'];
const FORWARDED_VARIABLE = /^((https?|all|no)_proxy|npm_config_(registry|proxy|https_proxy|noproxy)|MAVEN_OPTS)$/i;
const APT_SETTING = /^Acquire::(https?::|Check-Date|Check-Valid-Until|ForceIPv[46])/;

export function readHostSettings(environment: NodeJS.ProcessEnv): HostSettings {
  const bundles = [SYSTEM_CA_BUNDLE, ...CA_BUNDLE_VARIABLES.map((name) => environment[name] ?? '')].filter((path) =>
    existsSync(path),
  );
  const debianFileNames = existsSync(DEBIAN_CA_DIRECTORY)
    ? readdirSync(DEBIAN_CA_DIRECTORY, { recursive: true, encoding: 'utf8' })
    : [];
  const debianCaFiles = debianFileNames
    .filter((name) => name.endsWith('.crt'))
    .map((name) => join(DEBIAN_CA_DIRECTORY, name));
  const apt = execFileSync('apt-config', ['dump', '--format', '%F "%v";%n'], { encoding: 'utf8' });
  return {
    caCertificates: findCustomCas(bundles.map(readText), debianCaFiles.map(readText)),
    environment: Object.fromEntries(
      Object.entries(environment).flatMap(([name, value]) =>
        FORWARDED_VARIABLE.test(name) && value !== undefined ? [[name, value]] : [],
      ),
    ),
    apt: apt.split('\n').filter((line) => APT_SETTING.test(line)),
  };
}

/** Returns the distinct certificates that are in `pems` but not in `knownPems`. */
export function findCustomCas(pems: readonly string[], knownPems: readonly string[]): readonly string[] {
  const knownCertificates = new Set(knownPems.flatMap(parseCertificates));
  return [...new Set(pems.flatMap(parseCertificates))].filter((certificate) => !knownCertificates.has(certificate));
}

function parseCertificates(text: string): readonly string[] {
  const matches = text.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  return [...matches].map(([certificate]) => `${certificate.replaceAll('\r', '')}\n`);
}

function readText(path: string): string {
  return readFileSync(path, 'utf8');
}

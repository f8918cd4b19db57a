/** Compares a node's actual and expected configuration, setting by setting, without exposing secrets. */

import type { RenderedFile } from './files.ts';
import { parsePemCertificates } from './node-secret.ts';
import { type Difference, LIVE_SETTINGS } from './running.ts';
import { parseYamlSettings } from './yaml.ts';

/** File contents by file name. */
export type FileTexts = Readonly<Record<string, string | undefined>>;

/** Lists the settings that differ between the files on disk and the expected files. */
export function fileDifferences(onDisk: FileTexts, expectedFiles: readonly RenderedFile[]): readonly Difference[] {
  return expectedFiles.flatMap((file) => diffFile(file, onDisk[file.name]));
}

/** Returns the parser for a file's format. */
function selectParser({ name, secret }: RenderedFile): (text: string) => ReadonlyMap<string, string> {
  if (secret) return pemSettings;
  if (name.endsWith('.yaml')) return parseYamlSettings;
  return name.endsWith('.xml') ? summarizeFile : lineSettings;
}

function diffFile(file: RenderedFile, onDisk: string | undefined): readonly Difference[] {
  const { name, text, secret } = file;
  if (onDisk === text) return [];
  const parse = selectParser(file);
  const before = parse(onDisk ?? '');
  const after = parse(text);
  const names = [...new Set([...before.keys(), ...after.keys()])];
  const differences = names
    .filter((setting) => before.get(setting) !== after.get(setting))
    .map((setting) => ({
      place: name,
      setting,
      before: before.get(setting),
      after: after.get(setting),
      applies: whenChangeApplies(name, { setting, secret }),
    }));
  if (differences.length > 0) return differences;
  // Only comments, the order of lines or a private key differ, so no restart is needed. `before` and `after` are
  // placeholders for display.
  return [
    {
      place: name,
      setting: secret ? 'key' : 'text around settings',
      before: 'another',
      after: 'as rendered',
      applies: 'live',
    },
  ];
}

function whenChangeApplies(
  file: string,
  { setting, secret }: { setting: string; secret: boolean },
): Difference['applies'] {
  // Certificates are reloaded, and logback watches its own file.
  if (secret || file === 'logback.xml') return 'live';
  return file === 'cassandra.yaml' && LIVE_SETTINGS.some(({ name }) => name === setting) ? 'live' : 'restart';
}

/** Describes each certificate by subject, expiry and fingerprint. Private keys are never included. */
function pemSettings(text: string): ReadonlyMap<string, string> {
  return new Map(
    parsePemCertificates(text).map(({ subject, validTo, fingerprint256 }, index) => [
      `certificate ${index + 1}`,
      `${subject.replace(/\n/g, ', ')}, until ${validTo}, SHA-256 ${fingerprint256.slice(0, 23)}`,
    ]),
  );
}

function summarizeFile(text: string): ReadonlyMap<string, string> {
  return new Map(text === '' ? [] : [['the file', `${text.split('\n').length} lines`]]);
}

/** Parses `name=value` lines and JVM options, including sizes such as `-Xmx4G`. */
function lineSettings(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => {
      const size = /^(-Xm[sx]|-Xss)(.+)$/.exec(line);
      if (size !== null) return [size[1] ?? '', size[2] ?? ''] as const;
      // Module and agent options can repeat, so the entire line is the key.
      const equalsIndex = line.startsWith('--add-') || line.startsWith('-javaagent:') ? -1 : line.indexOf('=');
      return equalsIndex < 0
        ? ([line, 'set'] as const)
        : ([line.slice(0, equalsIndex), line.slice(equalsIndex + 1)] as const);
    }),
  );
}

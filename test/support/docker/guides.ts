/** Takes commands from the self-hosting guides, and serves the repository that they clone. */

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tempDir } from '../temp-dir.ts';
import { DOMAIN, type DockerHost } from './host.ts';

/** All that the tests change in a guide's commands. */
const SUBSTITUTIONS = [
  ['URL-OF-THIS-REPOSITORY', '/root/repository.git'],
  ['sync.example.org', DOMAIN],
  ['docker compose build --pull', 'docker compose build'],
  ['docker compose pull caddy', 'true'],
  ['sftp:backup-host:picl-idp', '/root/off-site'],
] as const;

/** Compose reads this file by itself, unless COMPOSE_FILE is set. */
export const OVERRIDE_FILE = 'compose.override.yaml';
const MEMORY_LIMIT = 'services: { picl-idp: { mem_limit: 256m, memswap_limit: 256m } }\n';

/**
 * Returns the code blocks between a heading and the next one.
 * @param project the sources that have the guide
 */
export function codeBlocks(page: string, heading: string, project = '.'): readonly [string, ...string[]] {
  const text = readFileSync(join(project, 'docs/self-hosting', page), 'utf8');
  const section = text.split(/^#{2,} /m).find((candidate) => candidate.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(/^ *```\w*\n(.*?)^ *```$/gms)];
  const [first, ...others] = blocks.map(([, block = '']) => substitute(block));
  if (first === undefined) throw new Error(`${page} has no code block under the heading "${heading}"`);
  return [first, ...others];
}

function substitute(block: string): string {
  return SUBSTITUTIONS.reduce((text, [printed, used]) => text.replaceAll(printed, used), block);
}

/** Copies the working tree, including uncommitted changes. @returns the copy */
export function currentSources(): string {
  const folder = tempDir();
  const files = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    encoding: 'utf8',
  });
  for (const file of files.split('\0').filter(existsSync)) cpSync(file, join(folder, file));
  return folder;
}

/** @returns a folder with the files of a commit */
export function sourcesOf(commit: string): string {
  const folder = tempDir();
  execFileSync('bash', ['-o', 'pipefail', '-c', 'git archive "$0" | tar -x -C "$1"', commit, folder]);
  return folder;
}

/** Commits the sources, with the memory limit, to the repository that the guides clone and pull. */
export async function publish(host: DockerHost, sources: string): Promise<void> {
  writeFileSync(join(sources, OVERRIDE_FILE), MEMORY_LIMIT);
  await host.run(`git init --quiet --bare repository.git
    export GIT_DIR=/root/repository.git GIT_WORK_TREE=${sources}
    git add --all
    git -c user.name=test -c user.email=test@example.org commit --quiet --allow-empty --message 'Publish the sources'`);
}

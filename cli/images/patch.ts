/** `picl-idp release patch`: makes the next deploy bake new AMIs, although the sources have not changed. */

import { join } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { IMAGE_PATCH_FILE, type ImagePatch, readImagePatch, ubuntuDateSchema } from '../../regions/image-patch.ts';
import { replaceFile } from '../project/recorded-images.ts';
import { exitOnError } from '../project/report-errors.ts';

interface PatchOptions {
  readonly ubuntuDate?: string;
  readonly json: boolean;
}

const NEXT_STEPS = `Wrote ${IMAGE_PATCH_FILE}. The next deploy of each environment ships new images:
  1. Run npx picl-idp snapshots, and commit.
  2. Run npx picl-idp deploy ENV.
Cassandra nodes need further steps: see docs/operations/patching.md.`;

/** @param root the project root. */
export function addPatchCommand(program: Command, root: string): void {
  program
    .command('patch')
    .description("Makes the next deploy bake new AMIs with Ubuntu's current packages. Changes nothing on AWS.")
    .option('--ubuntu-date <date>', "from now on, start from Canonical's image of this date", parseUbuntuDate)
    .option('--json', 'print JSON')
    // The parent command has --json too, and receives it.
    .action((_options, command: Command) => exitOnError(program, requestPatch(root, command.optsWithGlobals())));
}

async function requestPatch(root: string, { ubuntuDate, json }: PatchOptions): Promise<void> {
  const patch: ImagePatch = {
    requestedAt: new Date().toISOString(),
    ubuntuDate: ubuntuDate ?? readImagePatch(root)?.ubuntuDate,
  };
  replaceFile(join(root, IMAGE_PATCH_FILE), `${JSON.stringify(patch, null, 2)}\n`);
  process.stdout.write(`${json ? JSON.stringify({ file: IMAGE_PATCH_FILE, ...patch }) : NEXT_STEPS}\n`);
}

function parseUbuntuDate(text: string): string {
  const issue = ubuntuDateSchema.safeParse(text).error?.issues[0];
  if (issue !== undefined) throw new InvalidArgumentError(`It must be ${issue.message}.`);
  return text;
}

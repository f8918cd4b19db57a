/** Tells a program whether Node started it, or `picl-idp` imported it. */

import { realpathSync } from 'node:fs';

/** `import.meta.main` is undefined before Node 24.2, where a program would then exit with 0 without running. */
export const isEntryPoint = (filename: string): boolean => realpathSync(process.argv[1] ?? '.') === filename;

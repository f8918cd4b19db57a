// @ts-check
/**
 * Prints the parts that the arguments of `.ci/run` select. This folder is plain JavaScript without dependencies,
 * because it runs before `npm ci`.
 */

const { changedPaths } = require('./changes.cjs');
const { readTestCode } = require('./dependents.cjs');
const { ALL_PARTS, DEFAULT_PARTS, FULL_PARTS, LARGE_PARTS, PARTS } = require('./parts.cjs');
const { partsNeededBy } = require('./select.cjs');

/** @typedef {import('./parts.cjs').Part} Part */

const OPTIONS = ['--list', '--json', '--help'];
const USAGE = `Usage: .ci/run [--list | --json] [PART... | full | changed BASE]

Installs system packages, runs npm ci, and then runs parts of CI.

  PART...       the named parts. No name, or default, stands for the default parts
  full          all other parts
  changed BASE  the parts that the changes since BASE need, including uncommitted ones
  --list        only print the parts, one per line
  --json        only print the parts, their timeouts and whether they need a large runner, as a job matrix

Default parts:
${describeParts(DEFAULT_PARTS)}

Other parts:
${describeParts(FULL_PARTS)}`;

/** @param {readonly Part[]} parts */
function describeParts(parts) {
  const width = Math.max(...ALL_PARTS.map(({ length }) => length));
  return parts.map((part) => `  ${part.padEnd(width)}  ${PARTS[part].description}`).join('\n');
}

/**
 * @param {string} name
 * @returns {readonly Part[]}
 */
function partsNamed(name) {
  if (name === 'default') return DEFAULT_PARTS;
  const part = ALL_PARTS.find((known) => known === name);
  if (part !== undefined) return [part];
  const allowed = `full, changed BASE, or any of default ${ALL_PARTS.join(' ')}`;
  throw new Error(`unknown part ${JSON.stringify(name)}, allowed: ${allowed}`);
}

/**
 * @param {readonly string[]} words the arguments without the options
 * @returns {readonly Part[]}
 */
function selectParts(words) {
  const [first, ...rest] = words;
  if (first === undefined) return DEFAULT_PARTS;
  if (first === 'full' && rest.length === 0) return FULL_PARTS;
  if (first === 'changed') {
    const [base] = rest;
    if (base === undefined || rest.length > 1)
      throw new Error(`changed: got ${rest.length} arguments, allowed: one BASE, as in .ci/run changed main`);
    return partsNeededBy(changedPaths(base), readTestCode());
  }
  // `full PART...` is an older form of `PART...`.
  const names = first === 'full' ? rest : words;
  return [...new Set(names.flatMap(partsNamed))];
}

/** @param {Part} part */
function jobOf(part) {
  // JSON omits an undefined field.
  return { part, timeoutMinutes: PARTS[part].timeoutMinutes, isLarge: LARGE_PARTS.includes(part) || undefined };
}

/** @param {readonly string[]} args */
function main(args) {
  const unknown = args.find((arg) => arg.startsWith('-') && !OPTIONS.includes(arg));
  if (unknown !== undefined)
    throw new Error(`unknown option ${JSON.stringify(unknown)}, allowed: ${OPTIONS.join(' ')}`);
  if (args.includes('--help')) return console.log(USAGE);

  const parts = selectParts(args.filter((arg) => !OPTIONS.includes(arg)));
  if (parts.length === 0) console.error('.ci/run: nothing has changed, so no part is needed');
  if (args.includes('--json')) return console.log(JSON.stringify(parts.map(jobOf)));
  for (const part of parts) console.log(part);
}

try {
  main(process.argv.slice(2));
} catch (error) {
  console.error(`.ci/run: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 2;
}

// @ts-check
/** Selects the parts of CI that changed files need. */

const { dirname } = require('node:path');
const { indexDependents } = require('./dependents.cjs');
const { matchesAny } = require('./globs.cjs');
const {
  ALL_PARTS,
  DEFAULT_PARTS,
  PARTS,
  PRODUCT,
  TRIGGERS_OF_ALL_PARTS,
  TRIGGERS_OF_DEFAULT_PARTS,
} = require('./parts.cjs');
const { drivesFirefox, partOf } = require('./test-files.cjs');

/** @typedef {import('./parts.cjs').Part} Part */

/** @param {string} path */
const isTest = (path) => path.startsWith('test/') && path.endsWith('.test.ts');

/** @param {string} path */
const isCiFile = (path) => matchesAny(path, TRIGGERS_OF_DEFAULT_PARTS);

/**
 * Returns the files directly in the nearest folder above a path that has any, other than the path itself.
 * @param {string} path
 * @param {readonly string[]} files
 * @returns {string[]}
 */
function neighborsOf(path, files) {
  const folder = dirname(path);
  const found = files.filter((file) => file !== path && dirname(file) === folder);
  return found.length > 0 || folder === '.' ? found : neighborsOf(folder, files);
}

/**
 * @param {readonly string[]} changedPaths including deleted files
 * @param {ReadonlyMap<string, string>} code from `readTestCode`
 * @returns {readonly Part[]} in the order in which they run
 */
function partsNeededBy(changedPaths, code) {
  const dependentsOf = indexDependents(code);

  /** @param {string} path */
  function filesAffectedBy(path) {
    // Nearly every test reaches nearly all product code through the services, so only the triggers count for it.
    if (matchesAny(path, PRODUCT) || isTest(path)) return [path];
    // Code often computes the paths of its data files and child programs, so assume that nearby code uses them.
    const isData = /^(test|tools\/[^/]+)\//.test(path) && !/\.(ts|cjs|md)$/.test(path);
    const isUnreferenced = path.startsWith('test/') && code.has(path) && dependentsOf(path).length === 0;
    const neighbors = isData || isUnreferenced ? neighborsOf(path, [...code.keys()]) : [];
    return [path, ...neighbors].flatMap((file) => [file, ...dependentsOf(file)]);
  }

  /** @param {string} path */
  function partsTriggeredBy(path) {
    const parts = ALL_PARTS.filter((part) => matchesAny(path, PARTS[part].triggers));
    const text = code.get(path);
    if (!isTest(path) || text === undefined) return parts;
    parts.push(partOf(path));
    if (drivesFirefox(path, text)) parts.push('newest-firefox');
    return parts;
  }

  if (changedPaths.some((path) => matchesAny(path, TRIGGERS_OF_ALL_PARTS))) return ALL_PARTS;
  const needed = new Set(changedPaths.some(isCiFile) ? DEFAULT_PARTS : []);
  const otherPaths = changedPaths.filter((path) => !isCiFile(path));
  for (const path of new Set(otherPaths.flatMap(filesAffectedBy)))
    for (const part of partsTriggeredBy(path)) needed.add(part);
  return ALL_PARTS.filter((part) => needed.has(part));
}

module.exports = { partsNeededBy };

// A Jest transformer that strips types with esbuild. Type checking is left to `tsc --noEmit`.
const { transform, transformSync, version } = require('esbuild');
const { createHash } = require('node:crypto');
const { globSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { pathToFileURL } = require('node:url');

const ROOT = resolve(__dirname, '../..');
const SOURCES = '{app,bin,cli,lib,regions,test,tools}/**/*.ts';
/** The output of `transformAll`, one file per cache key. */
const PREPARED = join(ROOT, '.build/test-transforms');

// Compile `import()` to Jest's `require()`, which does not need Node's flag for VM modules.
const optionsFor = (file) => ({
  loader: 'ts',
  format: 'cjs',
  target: 'node26',
  supported: { 'dynamic-import': false },
  sourcemap: 'inline',
  sourcefile: file,
  define: { 'import.meta.url': JSON.stringify(pathToFileURL(file).href) },
});

function getCacheKey(source, file) {
  return createHash('sha256')
    .update(version + JSON.stringify(optionsFor(file)) + source)
    .digest('hex');
}

function transformOne(source, file) {
  try {
    return { code: readFileSync(join(PREPARED, getCacheKey(source, file)), 'utf8') };
  } catch {
    return { code: transformSync(source, optionsFor(file)).code };
  }
}

/** Transforms all changed sources with one esbuild process. Jest's synchronous calls would start a process for each file. */
async function transformAll() {
  mkdirSync(PREPARED, { recursive: true });
  const outdated = new Set(readdirSync(PREPARED).filter((name) => !name.endsWith('.part')));
  const prepare = async (file) => {
    const source = readFileSync(file, 'utf8');
    const key = getCacheKey(source, file);
    if (outdated.delete(key)) return;
    // A syntax error is reported by `transformOne`, in the tests that import the file.
    const result = await transform(source, optionsFor(file)).catch(() => undefined);
    if (result === undefined) return;
    const part = join(PREPARED, `${key}.${process.pid}.part`);
    writeFileSync(part, result.code);
    renameSync(part, join(PREPARED, key));
  };
  await Promise.all(globSync(SOURCES, { cwd: ROOT }).map((path) => prepare(join(ROOT, path))));
  for (const name of outdated) rmSync(join(PREPARED, name), { force: true });
}

module.exports = { getCacheKey, process: transformOne, transformAll };

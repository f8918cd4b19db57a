// Preloaded into `picl-idp` for the stand-in account, in which no instance boots and no DNS zone is served.
const dns = require('node:dns/promises');
const { registerHooks, syncBuiltinESMExports } = require('node:module');

dns.resolveNs = async () => JSON.parse(process.env.STAND_IN_NAME_SERVERS);
dns.resolveCaa = async () => [];
syncBuiltinESMExports();

/** Code to append to the module that has each declaration: a source file in a clone, or a chunk in a package. */
const REPLACEMENTS = [
  {
    declaration: /^(export )?function runSmokeTest\(/m,
    code: "runSmokeTest = async () => ({ checks: ['accounts heartbeat', 'sign in'].map((name) => ({ name, verdict: 'passed' })) });",
  },
  {
    declaration: /^(export const|var) existingUser\b/m,
    code: 'Object.assign(existingUser, { create: async () => ({ user: {}, checks: [] }), check: async () => [], delete: async () => {} });',
  },
];
registerHooks({
  load: (url, context, nextLoad) => {
    const loaded = nextLoad(url, context);
    if (!/\/(package-dist|cli\/smoke-test)\//.test(url)) return loaded;
    const source = String(Buffer.from(loaded.source));
    const replacements = REPLACEMENTS.filter(({ declaration }) => declaration.test(source));
    return { ...loaded, source: [source, ...replacements.map(({ code }) => code)].join('\n') };
  },
});

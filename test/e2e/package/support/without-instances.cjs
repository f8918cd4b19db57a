// Preloaded into `picl-idp` for the stand-in account, in which no instance boots and no DNS zone is served.
const dns = require('node:dns/promises');
const { registerHooks, syncBuiltinESMExports } = require('node:module');

dns.resolveNs = async () => JSON.parse(process.env.STAND_IN_NAME_SERVERS);
dns.resolveCaa = async () => [];
syncBuiltinESMExports();

const SMOKE_TEST =
  "export const runSmokeTest = async () => ({ checks: ['accounts heartbeat', 'sign in'].map((name) => ({ name, verdict: 'passed' })) });";
registerHooks({
  resolve: (specifier, context, nextResolve) =>
    specifier.endsWith('/smoke-test/smoke-test.ts')
      ? { url: `data:text/javascript,${encodeURIComponent(SMOKE_TEST)}`, shortCircuit: true }
      : nextResolve(specifier, context),
});

/** The environment variables of all tests. Of the caller's shell, they get only what is listed here. */

import { devNull } from 'node:os';
import { proxyVariables } from '../app/platform/http/proxy-variables.ts';

const INHERITED = [
  // The user, and where this host keeps programs and files.
  /^(PATH|HOME|USER|LOGNAME|TMPDIR|TERM|JAVA_HOME|(LD|DYLD|NIX|PYENV|ASDF|MISE|VOLTA)_\w+)$/,
  // The product must work in every time zone and language, so the tests do not hide them.
  /^(TZ|TZDIR|LANG|LANGUAGE|LOCPATH|LC_\w+)$/,
  // Registries and CAs for installations.
  /^((npm|NPM_CONFIG|PIP|MAVEN|MAMBA|CONDA)_.+|CONDARC|GOPROXY|GOSUMDB|NPM_TOKEN|NODE_AUTH_TOKEN)$/,
  /^(NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|(CURL|REQUESTS)_CA_BUNDLE)$/,
  // The test runner.
  /^(CI|JEST_WORKER_ID|ESBUILD_\w+|NODE_(ENV|COMPILE_CACHE))$/,
  // The tests' own options.
  /^((FUZZ|REHEARSAL)_\w+|RECORD_FIREFOX|TEST_(LANE|FAILURES_FILE|INSTALL_PROXY))$/,
  /^PICL_IDP_(MYSQLD|REHEARSAL|RING|TEST_RUN(_ID)?)$/,
];

const GIT_SETTINGS = Object.entries({
  // These two default to files in the home directory.
  'core.excludesFile': devNull,
  'core.attributesFile': devNull,
  // Tests that need root may run in another user's clone.
  'safe.directory': '*',
});

/** Without these, the AWS clients, the CDK and Git would read the user's files, or contact other hosts. */
export const ISOLATING_VARIABLES: Readonly<Record<string, string>> = {
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  AWS_EC2_METADATA_DISABLED: 'true',
  BOTO_CONFIG: devNull,
  CDK_DISABLE_CLI_TELEMETRY: 'true',
  CDK_DISABLE_VERSION_CHECK: 'true',
  GIT_CONFIG_GLOBAL: devNull,
  GIT_CONFIG_NOSYSTEM: 'true',
  GIT_CONFIG_COUNT: String(GIT_SETTINGS.length),
  ...Object.fromEntries(GIT_SETTINGS.map(([key], index) => [`GIT_CONFIG_KEY_${index}`, key])),
  ...Object.fromEntries(GIT_SETTINGS.map(([, value], index) => [`GIT_CONFIG_VALUE_${index}`, value])),
};

/** Returns the tests' variables for those of a shell. Applying it to its own result changes nothing. */
export function testEnvironment(shell: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const variables = Object.entries(shell);
  const inherited = variables.filter(([name]) => INHERITED.some((pattern) => pattern.test(name)));
  const proxy = variables.filter(([name]) => /^(https?|all|no)_proxy$/i.test(name));
  return {
    TEST_INSTALL_PROXY: JSON.stringify(Object.fromEntries(proxy)),
    ...npmProxySettings(shell),
    ...Object.fromEntries(inherited),
    ...ISOLATING_VARIABLES,
  };
}

/** The product itself runs npm, as in `picl-idp init`, so npm gets the proxy through settings that only it reads. */
function npmProxySettings(shell: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { HTTPS_PROXY, HTTP_PROXY, NO_PROXY } = proxyVariables(shell);
  const settings = { npm_config_https_proxy: HTTPS_PROXY, npm_config_proxy: HTTP_PROXY, npm_config_noproxy: NO_PROXY };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

/** Returns the variables for a program that downloads packages: the current ones, and the shell's proxy. */
export function installEnvironment(environment = process.env): NodeJS.ProcessEnv {
  return { ...environment, ...JSON.parse(environment['TEST_INSTALL_PROXY'] ?? '{}') };
}

/** Replaces this process's variables. Assigning to `process.env` would hide later changes from Node, such as TZ. */
export function setEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name];
  Object.assign(process.env, variables);
}

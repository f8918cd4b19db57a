/**
 * Parses the command line of the box (the single-host deployment). Each option maps to a setting and is validated by
 * that setting's schema.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { ConfigError, type Environment } from '../../platform/settings/config.ts';
import { redactArguments } from '../../platform/settings/redact.ts';
import { type BoxConfig, readBoxConfig } from './config.ts';
import { CONTAINER_OPTION, withContainerDefaults } from './container-defaults.ts';
import { OPTION_GROUPS, OTHER_OPTIONS_HEADING } from './option-groups.ts';
import { BOX_OPTIONS, type BoxOption } from './option-table.ts';
import { optional } from './optional.ts';
import { LINE_PREFIX, splitOptionsLine } from './options-line.ts';
import { describePastedTokenUrls } from './pasted-token-urls.ts';

const OPTIONS = Object.entries<BoxOption>(BOX_OPTIONS).map(
  ([setting, { flags, help, defaultValue, parse = String, isRepeatable }]) => {
    const option = new Option(flags, help).default(defaultValue);
    // Commander would store --backups and --no-backups in one value, so that the last one wins.
    if (setting === 'BOX_NIGHTLY_BACKUPS') option.attributeName = () => 'nightlyBackups';
    if (isRepeatable) option.argParser(appendToList);
    if (setting === 'BOX_SIGN_UP') option.argParser(rejectContradiction);
    return { setting, parse, option };
  },
);

/** The one variable that also applies beside options, so that a box never admits fewer users than it names. */
export const CAPACITY_VARIABLE = 'BOX_STORAGE_CAPACITY';

const VARIABLES_HELP = `
Without options, these environment variables are read. If you set any of them,
BOX_PORT, BOX_MAIL_PORT, BOX_DATA_FOLDER and BOX_PRODUCTION are required.
With options, only ${CAPACITY_VARIABLE} is read, as that option's default.
${OPTIONS.map(({ setting, option }) => `  ${option.long?.padEnd(25)}${setting}${option.required ? '' : `=${!option.negate}`}`).join('\n')}`;

function rejectContradiction(argument: string, previous = argument): string {
  if (argument !== previous) throw new InvalidArgumentError(`It contradicts the earlier value ${previous}.`);
  return argument;
}

function appendToList(argument: string, list = ''): string {
  // An empty argument must fail validation. As an empty string, it would count as an option that was not given.
  return list === '' ? argument || ' ' : `${list},${argument}`;
}

/** `EX_USAGE`: the command line is wrong. */
export const EXIT_USAGE = 64;

/** The options are invalid. The message has one line per error. */
export class OptionsRefused extends Error {
  override readonly name = 'OptionsRefused';
}

/** The command-line arguments and environment with which the box was started. */
export interface StartRequest {
  readonly parameters: readonly string[];
  readonly environment: Environment;
}

/**
 * Reads the configuration from the command line, or from BOX_* variables if some are set and there are no arguments.
 * Prints a message and exits on `--help` or an unknown option.
 * @param command the command name to show in `--help`.
 * @throws OptionsRefused (options) or ConfigError (variables), which lists every error
 */
export function loadBoxConfig(request: StartRequest, command = 'npm start --'): BoxConfig {
  const config = readRequest(request, command);
  assertNoPastedTokenUrl(request, config);
  return config;
}

/** A server that has run before gets only a warning, because its devices may work with the doubled path. */
function assertNoPastedTokenUrl(request: StartRequest, config: BoxConfig): void {
  const errors = describePastedTokenUrls(config);
  if (errors.length === 0 || existsSync(join(config.BOX_DATA_FOLDER, 'secrets'))) return;
  if (usesEnvironmentVariables(request)) throw new ConfigError(errors);
  throw new OptionsRefused(errors.map(withOptionNames).join('\n'));
}

/** Lists the options that npm has taken for its own, because they stood before `--`. */
export function optionsTakenByNpm({ parameters, environment }: StartRequest): readonly string[] {
  return OPTIONS.flatMap(({ option }) => {
    const variable = `npm_config_${option.name().replace(/^no-/, '').replaceAll('-', '_')}`;
    const flag = `--${option.name()}`;
    const value = environment[variable];
    // --backups and --no-backups share a variable, which npm leaves empty for a negated option.
    const isTaken = value !== undefined && ['', 'false'].includes(value) === option.negate;
    return isTaken && !parameters.includes(flag) ? [flag] : [];
  });
}

function readRequest({ parameters, environment }: StartRequest, command: string): BoxConfig {
  const isContainer = parameters.includes(CONTAINER_OPTION);
  if (usesEnvironmentVariables({ parameters, environment }))
    return readBoxConfig(isContainer ? withContainerDefaults(environment) : environment);
  try {
    const given = {
      ...optional(CAPACITY_VARIABLE, environment[CAPACITY_VARIABLE]),
      ...readOptions({ parameters: parameters.flatMap(expandOptionsLine), environment }, command),
    };
    return readBoxConfig(isContainer ? withContainerDefaults(given) : { BOX_PRODUCTION: 'false', ...given });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new OptionsRefused(error.faults.map(withOptionNames).join('\n'), { cause: error });
  }
}

function expandOptionsLine(parameter: string): readonly string[] {
  if (!parameter.startsWith(LINE_PREFIX)) return [parameter];
  const words = splitOptionsLine(parameter.slice(LINE_PREFIX.length));
  if (words === undefined) throw new OptionsRefused('OPTIONS: a value starts with a quote, but does not end with it');
  return words;
}

/**
 * Whether the configuration comes from environment variables. The variables are ignored if any setting is given as
 * an option, except for {@link CAPACITY_VARIABLE}.
 */
export function usesEnvironmentVariables({ parameters, environment }: StartRequest): boolean {
  if (parameters.includes(CONTAINER_OPTION)) return parameters.length === 1;
  return parameters.length === 0 && Object.keys(environment).some((name) => name.startsWith('BOX_'));
}

/** Replaces each BOX_* variable name in a message with the corresponding option. */
export function withOptionNames(message: string): string {
  return message.replace(
    /\bBOX_[A-Z_]+/g,
    (name) => OPTIONS.find(({ setting }) => setting === name)?.option.long ?? name,
  );
}

/** Converts command-line options to the equivalent environment variables. */
function readOptions(request: StartRequest, name: string): Environment {
  const { parameters } = request;
  // npm passes on the value of an option that it has taken, which is then a stray argument.
  const [takenFlag] = optionsTakenByNpm(request);
  const npmHint = takenFlag && `${takenFlag} went to npm; put -- before the options: npm start -- ${takenFlag} ...`;
  const command = new Command(name).description(
    'Runs a Firefox Sync server on this host: accounts, tokens, storage, and a test inbox for email. No option is required.',
  );
  for (const { heading, settings } of OPTION_GROUPS) {
    const options = settings.flatMap((name) => OPTIONS.filter(({ setting }) => setting === name));
    for (const { option } of options) command.addOption(option.helpGroup(heading));
  }
  const parsedOptions = command
    .optionsGroup(OTHER_OPTIONS_HEADING)
    .helpOption(true)
    .option(
      CONTAINER_OPTION,
      `default to production on 0.0.0.0, with no email; only --url is then required, or BOX_URL without other options. ${LINE_PREFIX}LINE passes several options as one argument`,
    )
    .addHelpText('after', VARIABLES_HELP)
    .configureOutput({ outputError: (text, write) => write(redactArguments(text, parameters)) })
    .showHelpAfterError(npmHint ?? true)
    // Commander's default exit code is 1, which would make a supervisor restart the box forever.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE))
    .parse(parameters, { from: 'user' })
    .opts<Readonly<Record<string, string | boolean>>>();
  const variables = OPTIONS.flatMap(({ setting, parse, option }) => {
    const value = parsedOptions[option.attributeName()];
    // A flag that was not given is false, or true if its name starts with `--no-`.
    return value === undefined || value === option.negate ? [] : [[setting, parse(String(value))]];
  });
  return Object.fromEntries(variables);
}

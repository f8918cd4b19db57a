/** Wraps each shell script in `steps/` in an Image Builder component document. */

/** Image Builder's size limit for an inline component. */
const DOCUMENT_CHARACTERS_MAX = 16_000;
const DOWNLOAD_TIMEOUT_SECONDS = 300;
const STEP_TIMEOUT_SECONDS = 3_600;
const DOWNLOAD_ATTEMPTS_MAX = 3;

/**
 * Precedes every step. The services' users must be able to read what a step installs, whatever the agent's umask.
 * `retry COMMAND` is for downloads: one reset connection would otherwise fail the bake.
 */
const PRELUDE = `umask 022
retry() {
  for pause in 5 15 30 60; do
    if "$@"; then return; fi
    echo "$1 failed; trying again in $pause s" >&2
    sleep $pause
  done
  "$@"
}
`;

/** The path to which Image Builder downloads the release. */
const RELEASE_DESTINATION = '/tmp/picl-idp-release.zip';
/** The parameters that a recipe passes to the component that installs the release. */
export const RELEASE_PARAMETERS = { url: 'ReleaseUrl', owner: 'ReleaseOwner' } as const;

export interface Step {
  readonly name: string;
  /** The contents of a file in `steps/`. */
  readonly script: string;
  /** Environment variables for the script. */
  readonly variables: Readonly<Record<string, string>>;
  /** `build` runs on the build instance; `test` runs on an instance launched from the new image. */
  readonly phase: 'build' | 'test';
  /** Whether to download the release (the application's zip file) before the script runs. */
  readonly takesRelease: boolean;
}

/**
 * Renders a step as JSON, which is also valid YAML.
 * @throws RangeError if the step is too long, contains Image Builder's expression syntax, or has a variable with unsafe
 * shell characters.
 */
export function componentDocument({ name, script, variables, phase, takesRelease }: Step): string {
  const command = `${PRELUDE}${renderExports(variables)}${script}`;
  // Image Builder expands `{{ name }}` before the shell sees the command.
  if (command.includes('{{')) throw new RangeError(`step ${name} must not contain "{{"`);
  const runStep = {
    name: 'Run',
    action: 'ExecuteBash',
    onFailure: 'Abort',
    timeoutSeconds: STEP_TIMEOUT_SECONDS,
    inputs: { commands: [command] },
  };
  const document = {
    name: `picl-idp-${name}`,
    schemaVersion: '1.0',
    ...(takesRelease ? { parameters: DECLARED_PARAMETERS } : {}),
    phases: [{ name: phase, steps: takesRelease ? [DOWNLOAD_STEP, runStep] : [runStep] }],
  };
  const data = `${JSON.stringify(document, null, 1)}\n`;
  if (data.length > DOCUMENT_CHARACTERS_MAX)
    throw new RangeError(`step ${name} must have at most ${DOCUMENT_CHARACTERS_MAX} characters, got ${data.length}`);
  return data;
}

const DECLARED_PARAMETERS = [
  { [RELEASE_PARAMETERS.url]: { type: 'string', description: 'Where the release lies: s3://BUCKET/KEY' } },
  { [RELEASE_PARAMETERS.owner]: { type: 'string', description: 'The account whose bucket that must be' } },
];

const DOWNLOAD_STEP = {
  name: 'Download',
  action: 'S3Download',
  onFailure: 'Abort',
  maxAttempts: DOWNLOAD_ATTEMPTS_MAX,
  timeoutSeconds: DOWNLOAD_TIMEOUT_SECONDS,
  inputs: [
    {
      source: `{{ ${RELEASE_PARAMETERS.url} }}`,
      destination: RELEASE_DESTINATION,
      // An attacker could register a bucket with the expected name, so verify the owner.
      expectedBucketOwner: `{{ ${RELEASE_PARAMETERS.owner} }}`,
    },
  ],
};

function renderExports(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(([name, value]) => {
      if (!/^[\w.:/+=-]+$/.test(value)) throw new RangeError(`${name} must be a plain word, got ${value}`);
      return `export ${name}='${value}'\n`;
    })
    .join('');
}

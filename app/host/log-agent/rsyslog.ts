/** Generates the log agent's rsyslogd configuration: its inputs, and the JSON envelope around each line. */

import type { LogAgentConfig } from './config.ts';
import type { LogFolders } from './folders.ts';

/**
 * The window size of RELP (rsyslog's transport protocol), the number of unacknowledged lines at which the agent waits.
 * If the agent is killed, these lines may not have arrived.
 */
export const WINDOW_LINES = 128;
/** Longer lines are truncated. */
const LINE_BYTES_MAX = 65_536;
/**
 * The maximum size of a RELP frame. It fits the longest line even if JSON escapes every character as six bytes, because
 * a truncated frame would be invalid JSON.
 */
const FRAME_BYTES_MAX = 6 * LINE_BYTES_MAX + 4096;

/** Metadata added to every log line of an instance. */
export interface LineOrigin {
  readonly machine: string;
  readonly release: string;
}

export const CONFIGURATION_FILE = 'rsyslog.conf';
export const CERTIFICATE_FILES = {
  authority: 'authority.pem',
  certificate: 'certificate.pem',
  privateKey: 'private-key.pem',
} as const;

/** The imjournal state file, in the positions directory. */
export const JOURNAL_POSITION_FILE = 'journal';

/**
 * Renders the configuration. The log files are the agent's only buffer, so writers never block, and reading pauses
 * while the routers are down.
 * @throws RangeError if a value could break out of its quoted string.
 */
export function rsyslogConfiguration(config: LogAgentConfig, origin: LineOrigin, folders: LogFolders): string {
  const { LOG_AGENT_ROLE: role, LOG_AGENT_REGION: region, LOG_AGENT_ROUTERS: routers } = config;
  const constants = Object.entries({ machine: origin.machine, role, region, release: origin.release })
    .map(([name, value]) => `  constant(outname="${name}" value=${quoted(value)} format="jsonf")`)
    .join('\n');
  // The position in a log file's path at which the relative path starts, after the log directory and a slash. rsyslog
  // positions are 1-based.
  const nameStart = folders.segments.length + 2;
  const certificatePath = (name: keyof typeof CERTIFICATE_FILES) =>
    quoted(`${folders.configuration}/${CERTIFICATE_FILES[name]}`);
  const sendActions = (template: string) => `  # Invalid UTF-8 would make the frame invalid JSON.
  action(type="mmutf8fix" mode="utf-8" replacementChar="?")
  action(type="omrelp" template="${template}" target=${quoted(routers.host)} port="${routers.port}"
    windowSize="${WINDOW_LINES}" timeout="30" conn.timeout="10"
    tls="on" tls.authMode="name" tls.permittedPeer=[${quoted(routers.host)}]
    tls.caCert=${certificatePath('authority')} tls.myCert=${certificatePath('certificate')} tls.myPrivKey=${certificatePath('privateKey')}
    action.resumeRetryCount="-1" action.resumeInterval="1" action.resumeIntervalMax="10")`;

  return `# Written before each start of the log agent.
global(workDirectory=${quoted(folders.positions)} maxMessageSize="${FRAME_BYTES_MAX}"
  localHostname=${quoted(origin.machine)} net.enableDNS="off"
  # Send journal entries unescaped.
  parser.escapeControlCharactersOnReceive="off")
# No queue: each line is read only after the previous one was sent.
main_queue(queue.type="Direct")

# Poll, because inotify events are dropped while reading is paused, and new files would be missed.
module(load="imfile" mode="polling" pollingInterval="2")
module(load="imjournal" stateFile="${JOURNAL_POSITION_FILE}" persistStateInterval="10" ratelimit.interval="0")
module(load="mmutf8fix")
module(load="omrelp")

template(name="segmentLine" type="list" option.jsonf="on") {
${constants}
  property(outname="file" name="$!metadata!filename" position.from="${nameStart}" format="jsonf")
  property(outname="offset" name="$!metadata!fileoffset" datatype="number" format="jsonf")
  property(outname="line" name="msg" position.from="1" position.to="${LINE_BYTES_MAX}" format="jsonf")
}
ruleset(name="segments" queue.type="Direct") {
${sendActions('segmentLine')}
}
# The offset is saved before a batch is sent, so limit batches to one line.
input(type="imfile" file=${quoted(`${folders.segments}/*/*.log`)} tag="segment" ruleset="segments" addMetadata="on"
  maxSubmitAtOnce="1" persistStateInterval="100" persistStateAfterSubmission="on")

template(name="microseconds" type="list") {
  property(name="timereported" dateFormat="unixtimestamp")
  property(name="timereported" dateFormat="subseconds")
}
template(name="journalLine" type="list" option.jsonf="on") {
${constants}
  constant(outname="file" value="journal" format="jsonf")
  property(outname="unit" name="$.unit" format="jsonf")
  property(outname="boot" name="$!_BOOT_ID" format="jsonf")
  property(outname="at" name="$.at" datatype="number" format="jsonf")
  property(outname="severity" name="syslogseverity" datatype="number" format="jsonf")
  property(outname="line" name="msg" position.from="1" position.to="${LINE_BYTES_MAX}" format="jsonf")
}
ruleset(name="journal" queue.type="Direct") {
  set $.at = exec_template("microseconds");
  # Attribute systemd messages to the unit that they describe. Kernel messages have no unit.
  set $.unit = $!UNIT;
  if $.unit == "" then set $.unit = $!_SYSTEMD_UNIT;
  if $.unit == "" then set $.unit = $!SYSLOG_IDENTIFIER;
${sendActions('journalLine')}
}
# Skip the internal messages of rsyslogd, which are already in the journal.
if $inputname == "imjournal" then call journal
`;
}

function quoted(value: string): string {
  if (!/^[\w./:*@-]+$/.test(value)) throw new RangeError(`unsafe value for the rsyslogd configuration: "${value}"`);
  return `"${value}"`;
}

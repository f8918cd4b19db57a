/**
 * The failure matrix: the expected result of each operation when a region is partitioned or lost. It is tested cell by
 * cell and published as `docs/region-failures.md`.
 */

/**
 * The result that a client sees. `refused` is the expected rejection; `unavailable` is a prompt 503 with Retry-After.
 */
export type CellResult = 'served' | 'refused' | 'unavailable';

/** A failure state, as seen from the region that receives the request. */
export interface Case {
  readonly name: string;
  readonly title: string;
  /** Why the other region cannot be reached; undefined when it can. */
  readonly other: 'cut' | 'lost' | undefined;
  /** Whether a reachable witness replicates the claims. */
  readonly witness: boolean;
  /** Which region an operator has declared lost. */
  readonly fenced: 'other' | 'this' | undefined;
}

export const CASES: readonly Case[] = [
  caseOf('cut', { other: 'cut', witness: false, fenced: undefined }),
  caseOf('cut, fenced', { other: 'cut', witness: false, fenced: 'other' }),
  caseOf('cut, witness', { other: 'cut', witness: true, fenced: undefined }),
  caseOf('cut, witness, fenced', { other: 'cut', witness: true, fenced: 'other' }),
  caseOf('lost', { other: 'lost', witness: false, fenced: undefined }),
  caseOf('lost, fenced', { other: 'lost', witness: false, fenced: 'other' }),
  caseOf('lost, witness', { other: 'lost', witness: true, fenced: undefined }),
  caseOf('lost, witness, fenced', { other: 'lost', witness: true, fenced: 'other' }),
  caseOf('itself fenced', { other: undefined, witness: true, fenced: 'this' }),
];

function caseOf(name: string, rest: Omit<Case, 'name' | 'title'>): Case {
  return { name, title: titleOf(rest), ...rest };
}

function titleOf({ other, witness, fenced }: Omit<Case, 'name' | 'title'>): string {
  if (fenced === 'this') return 'this region is fenced';
  const failure = other === 'cut' ? 'partition' : 'other region lost';
  return `${failure}, ${witness ? 'witness' : 'no witness'}, ${fenced === undefined ? 'not fenced' : 'fenced'}`;
}

/**
 * The quorum that an operation requires.
 * `region`: two of the three local nodes.
 * `majority`: a global quorum of claim replicas, four of six or four of seven with a witness.
 * `claim-confirmed`: a global quorum, to confirm a rejection based on a claim.
 * `rows-confirmed`: a quorum in every region, to confirm a rejection based on a missing row.
 * While the other region is fenced, local data is enough for the last two.
 */
export type RequiredQuorum = 'region' | 'majority' | 'claim-confirmed' | 'rows-confirmed';

interface CaseOperation {
  readonly name: OperationName;
  readonly need: RequiredQuorum;
  /** The expected result when the operation has the replicas that it needs. */
  readonly ends: 'served' | 'refused';
}

const SERVED = 'served';
const REFUSED = 'refused';

/** Every operation and rejection of the service, with the quorum that it requires. */
export const OPERATIONS = [
  { name: 'poll the status of session and e-mail', need: 'region', ends: SERVED },
  { name: 'sign a certificate', need: 'region', ends: SERVED },
  { name: 'log in', need: 'region', ends: SERVED },
  { name: 'sign out', need: 'region', ends: SERVED },
  { name: 'fetch keys, once', need: 'region', ends: SERVED },
  { name: 'register, change, list and destroy a device', need: 'region', ends: SERVED },
  { name: 'begin a password change', need: 'region', ends: SERVED },
  { name: 'have a code mailed for a forgotten password', need: 'region', ends: SERVED },
  { name: 'count towards an abuse limit', need: 'region', ends: SERVED },
  { name: 'read the feed of events', need: 'region', ends: SERVED },
  { name: 'start a service', need: 'region', ends: SERVED },
  { name: 'sign up', need: 'majority', ends: SERVED },
  { name: 'verify an e-mail', need: 'majority', ends: SERVED },
  { name: 'finish a password change', need: 'majority', ends: SERVED },
  { name: 'trade a mailed code for the right to reset', need: 'majority', ends: SERVED },
  { name: 'reset a password', need: 'majority', ends: SERVED },
  { name: 'lock an account', need: 'majority', ends: SERVED },
  { name: 'unlock an account', need: 'majority', ends: SERVED },
  { name: 'delete an account', need: 'majority', ends: SERVED },
  { name: 'be refused: an e-mail that a verified account has', need: 'region', ends: REFUSED },
  { name: 'be refused: a session that was signed out', need: 'region', ends: REFUSED },
  { name: 'be refused: a session from before a password change', need: 'region', ends: REFUSED },
  { name: 'be refused: a wrong code of a mail', need: 'region', ends: REFUSED },
  { name: 'be refused: a wrong password', need: 'claim-confirmed', ends: REFUSED },
  { name: 'be refused: an e-mail that nobody has', need: 'claim-confirmed', ends: REFUSED },
  { name: 'be refused: a token that this region does not know', need: 'rows-confirmed', ends: REFUSED },
  { name: 'be refused: a uid that this region does not know', need: 'rows-confirmed', ends: REFUSED },
] as const satisfies readonly { name: string; need: RequiredQuorum; ends: 'served' | 'refused' }[];

export type OperationName = (typeof OPERATIONS)[number]['name'];

/** Returns the expected result for one cell of the matrix. */
export function expectedResult(
  { need, ends }: Pick<CaseOperation, 'need' | 'ends'>,
  { witness, fenced }: Case,
): CellResult {
  if (fenced === 'this') return 'unavailable';
  const hasQuorum = {
    region: true,
    majority: witness,
    'claim-confirmed': witness || fenced === 'other',
    'rows-confirmed': fenced === 'other',
  }[need];
  return hasQuorum ? ends : 'unavailable';
}

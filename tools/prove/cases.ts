/**
 * The failure matrix: the expected result of each operation (row) in each region failure case (column). `npm run prove`
 * tests every cell, and `docs/operations/region-failures.md` summarizes the matrix.
 *
 * A claim is a globally unique row, such as the account that owns an email address. A witness is an extra replica of
 * the claims in a third region. A region is fenced when an operator has declared it lost.
 */

/**
 * The result that a client sees. `refused` is the expected rejection; `unavailable` is a prompt 503 with Retry-After.
 */
export type CellResult = 'served' | 'refused' | 'unavailable';

/** A failure state, as seen from the region that receives the request. */
export interface FailureCase {
  readonly name: string;
  /**
   * Why the other region is unreachable: a network partition (`cut`) or an outage (`lost`). Undefined if it is
   * reachable.
   */
  readonly other: 'cut' | 'lost' | undefined;
  /** Whether a reachable witness replicates the claims. */
  readonly witness: boolean;
  /** Which region an operator has declared lost. */
  readonly fenced: 'other' | 'this' | undefined;
}

export const CASES: readonly FailureCase[] = [
  defineCase('cut', { other: 'cut', witness: false, fenced: undefined }),
  defineCase('cut, fenced', { other: 'cut', witness: false, fenced: 'other' }),
  defineCase('cut, witness', { other: 'cut', witness: true, fenced: undefined }),
  defineCase('cut, witness, fenced', { other: 'cut', witness: true, fenced: 'other' }),
  defineCase('lost', { other: 'lost', witness: false, fenced: undefined }),
  defineCase('lost, fenced', { other: 'lost', witness: false, fenced: 'other' }),
  defineCase('lost, witness', { other: 'lost', witness: true, fenced: undefined }),
  defineCase('lost, witness, fenced', { other: 'lost', witness: true, fenced: 'other' }),
  defineCase('itself fenced', { other: undefined, witness: true, fenced: 'this' }),
];

function defineCase(name: string, state: Omit<FailureCase, 'name'>): FailureCase {
  return { name, ...state };
}

/**
 * The quorum that an operation requires.
 * - `region`: two of the three local nodes.
 * - `majority`: a global quorum of claim replicas, which is four of six, or four of seven with a witness.
 * - `claim-confirmed`: a global quorum, to confirm a rejection that is based on a claim.
 * - `rows-confirmed`: a quorum in every region, to confirm a rejection that is based on a missing row.
 * Rejections need confirmation because local data may lag behind the other region. While the other region is fenced,
 * the service rejects based on local data alone.
 */
type RequiredQuorum = 'region' | 'majority' | 'claim-confirmed' | 'rows-confirmed';

interface CaseOperation {
  readonly name: OperationName;
  readonly quorum: RequiredQuorum;
  /** The expected result when the operation has the replicas that it needs. */
  readonly normalResult: 'served' | 'refused';
}

const SERVED = 'served';
const REFUSED = 'refused';

/** Every operation and rejection of the service, with the quorum that it requires. */
export const OPERATIONS = [
  { name: 'poll the status of session and e-mail', quorum: 'region', normalResult: SERVED },
  { name: 'sign a certificate', quorum: 'region', normalResult: SERVED },
  { name: 'log in', quorum: 'region', normalResult: SERVED },
  { name: 'sign out', quorum: 'region', normalResult: SERVED },
  { name: 'fetch keys, once', quorum: 'region', normalResult: SERVED },
  { name: 'register, change, list and destroy a device', quorum: 'region', normalResult: SERVED },
  { name: 'begin a password change', quorum: 'region', normalResult: SERVED },
  { name: 'have a code mailed for a forgotten password', quorum: 'region', normalResult: SERVED },
  { name: 'count towards an abuse limit', quorum: 'region', normalResult: SERVED },
  { name: 'read the feed of events', quorum: 'region', normalResult: SERVED },
  { name: 'start a service', quorum: 'region', normalResult: SERVED },
  { name: 'sign up', quorum: 'majority', normalResult: SERVED },
  { name: 'verify an e-mail', quorum: 'majority', normalResult: SERVED },
  { name: 'finish a password change', quorum: 'majority', normalResult: SERVED },
  { name: 'trade a mailed code for the right to reset', quorum: 'majority', normalResult: SERVED },
  { name: 'reset a password', quorum: 'majority', normalResult: SERVED },
  { name: 'lock an account', quorum: 'majority', normalResult: SERVED },
  { name: 'unlock an account', quorum: 'majority', normalResult: SERVED },
  { name: 'delete an account', quorum: 'majority', normalResult: SERVED },
  { name: 'be refused: an e-mail that a verified account has', quorum: 'region', normalResult: REFUSED },
  { name: 'be refused: a session that was signed out', quorum: 'region', normalResult: REFUSED },
  { name: 'be refused: a session from before a password change', quorum: 'region', normalResult: REFUSED },
  { name: 'be refused: a wrong code of a mail', quorum: 'region', normalResult: REFUSED },
  { name: 'be refused: a wrong password', quorum: 'claim-confirmed', normalResult: REFUSED },
  { name: 'be refused: an e-mail that nobody has', quorum: 'claim-confirmed', normalResult: REFUSED },
  { name: 'be refused: a token that this region does not know', quorum: 'rows-confirmed', normalResult: REFUSED },
  { name: 'be refused: a uid that this region does not know', quorum: 'rows-confirmed', normalResult: REFUSED },
] as const satisfies readonly { name: string; quorum: RequiredQuorum; normalResult: 'served' | 'refused' }[];

export type OperationName = (typeof OPERATIONS)[number]['name'];

/** Returns the expected result for one cell of the matrix. */
export function expectedResult(
  { quorum, normalResult }: Pick<CaseOperation, 'quorum' | 'normalResult'>,
  { witness, fenced }: FailureCase,
): CellResult {
  if (fenced === 'this') return 'unavailable';
  const hasQuorum = {
    region: true,
    majority: witness,
    'claim-confirmed': witness || fenced === 'other',
    'rows-confirmed': fenced === 'other',
  }[quorum];
  return hasQuorum ? normalResult : 'unavailable';
}

/** With MySQL, these need only the region's own replica. Every other operation needs the writer. */
const REPLICA_OPERATIONS: readonly OperationName[] = [
  'poll the status of session and e-mail',
  'sign a certificate',
  'start a service',
  'be refused: an e-mail that a verified account has',
  'be refused: a session that was signed out',
  'be refused: a session from before a password change',
];

export function expectedMysqlResult(
  { name, normalResult }: CaseOperation,
  { hasWriter }: { hasWriter: boolean },
): CellResult {
  return hasWriter || REPLICA_OPERATIONS.includes(name) ? normalResult : 'unavailable';
}

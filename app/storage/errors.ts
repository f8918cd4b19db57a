/** The error that stores throw when callers can only retry later. */

/**
 * The store is missing, full, locked, or has no quorum. The failed write was not applied, unless `outcomeUnknown` is
 * set, in which case it may have been.
 */
export class StoreUnavailable extends Error {
  override readonly name = 'StoreUnavailable';
  readonly outcomeUnknown: boolean;
  /** A reason that is safe to show to unauthenticated clients. */
  readonly publicReason: string | undefined;
  constructor(
    message: string,
    {
      outcomeUnknown = false,
      publicReason,
      ...options
    }: ErrorOptions & { outcomeUnknown?: boolean; publicReason?: string | undefined } = {},
  ) {
    super(message, options);
    this.outcomeUnknown = outcomeUnknown;
    this.publicReason = publicReason;
  }
}

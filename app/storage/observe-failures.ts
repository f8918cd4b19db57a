/** Lets a store's health check learn from the errors of its operations. */

type Operation = (...parameters: unknown[]) => Promise<unknown>;

/** Returns a copy of the store that also passes each error to `onFailure`. All of its fields must be async functions. */
export function observeFailures<Store extends object>(store: Store, onFailure: (error: unknown) => void): Store {
  const reportAndThrow = (error: unknown): never => {
    onFailure(error);
    throw error;
  };
  const operations = Object.entries(store as Record<string, Operation>).map(([name, operation]) => [
    name,
    (...parameters: unknown[]) => operation(...parameters).catch(reportAndThrow),
  ]);
  return Object.fromEntries(operations) as Store;
}

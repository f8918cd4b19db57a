/** Lazily loads the X.509 library. */

/**
 * Stubs for the decorator metadata API, which Node lacks. The library's dependency injection calls these functions on
 * load, but does not need the constructor parameter types that they would record.
 */
const METADATA = {
  getMetadata: () => undefined,
  getOwnMetadata: () => undefined,
  defineMetadata: () => undefined,
};

export async function loadX509() {
  for (const [name, value] of Object.entries(METADATA)) {
    if (!(name in Reflect)) Object.defineProperty(Reflect, name, { value, configurable: true, writable: true });
  }
  return import('@peculiar/x509');
}

/**
 * Lists the processing layers of the busiest routes. `npm run bench -- --layers` adds them to an empty server in this
 * order, to measure the CPU cost of each.
 */

/** The layers that any implementation of these routes needs. */
const BASE_LAYERS = ['node:http', 'framework', 'response headers'] as const;
/** The layers specific to our services. The last layer is the real service, from the release's bundle. */
export const OUR_LAYERS = ['request id', 'metrics', 'draining hooks', 'logging', 'release'] as const;

export const ROUTE_LAYERS = {
  'status.poll': [...BASE_LAYERS, 'store read', 'Hawk', 'serialization', ...OUR_LAYERS],
  'sign.end-to-end': [
    ...BASE_LAYERS,
    'store read',
    'Hawk',
    'validation',
    'keysigner call',
    'serialization',
    ...OUR_LAYERS,
  ],
  'token.browserid': [
    ...BASE_LAYERS,
    'validation',
    'key import',
    'signatures',
    'store read',
    'serialization',
    'protocol checks',
    ...OUR_LAYERS,
  ],
  'storage.read': [...BASE_LAYERS, 'Hawk', 'store read', 'serialization', 'protocol checks', ...OUR_LAYERS],
} as const;

export type LayeredRoute = keyof typeof ROUTE_LAYERS;
export type Layer = (typeof ROUTE_LAYERS)[LayeredRoute][number];

/** Returns the layers to measure. Of these routes, only certificate signing logs its requests. */
export function layersOf(route: LayeredRoute): readonly Layer[] {
  return ROUTE_LAYERS[route].filter((layer: Layer) => layer !== 'logging' || route === 'sign.end-to-end');
}

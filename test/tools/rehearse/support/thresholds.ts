/** Whether rehearsal tests also check latency and availability thresholds, which hold only on an idle host. CI never does. */

export const CHECKS_THRESHOLDS = process.env['REHEARSAL_THRESHOLDS'] === 'true';

/**
 * Units of time. Each name ends in the unit of its value. This file imports nothing, so that domain code, browser code
 * and constructs can use it.
 */

export const HOUR_MINUTES = 60;
export const DAY_HOURS = 24;

export const MINUTE_SECONDS = 60;
export const HOUR_SECONDS = HOUR_MINUTES * MINUTE_SECONDS;
export const DAY_SECONDS = DAY_HOURS * HOUR_SECONDS;

const SECOND_MS = 1000;
export const MINUTE_MS = MINUTE_SECONDS * SECOND_MS;
export const HOUR_MS = HOUR_SECONDS * SECOND_MS;
export const DAY_MS = DAY_SECONDS * SECOND_MS;

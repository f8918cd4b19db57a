/** Validation rules for the topics that get urgent alarms. */

import { ROUTE_53_METRICS_REGION } from '../aws-facts.ts';
import { regionOfArn } from '../derived.ts';
import type { Environment } from '../schema.ts';
import { type Rule, repeated } from './rule.ts';

export const PAGER_RULES: readonly Rule[] = [
  {
    id: 'pager-needs-alarms',
    rule: 'a box without keepsData has no alarms, so it would never page',
    check: ({ locations }) =>
      locations
        .filter(({ environment }) => environment.pagerTopics !== undefined && alarmRegions(environment).length === 0)
        .map(({ at, environment }) => ({ path: `${at}.pagerTopics`, got: environment.pagerTopics })),
  },
  {
    id: 'pager-topic-once',
    rule: 'a region must have only one pager topic',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { pagerTopics = [] } }) => {
        const topics = pagerTopics.map((got, index) => ({ path: `${at}.pagerTopics[${index}]`, got }));
        return repeated(topics, ({ got }) => regionOfArn(got));
      }),
  },
  {
    id: 'pager-every-region',
    rule: `an alarm can notify only a topic in its own region, so each region with urgent alarms needs one, and for clusters also ${ROUTE_53_METRICS_REGION}, which has the region-down alarm`,
    check: ({ locations }) =>
      locations.flatMap(({ at, environment }) => {
        const got = environment.pagerTopics?.map(regionOfArn);
        const missing = alarmRegions(environment).filter((region) => got?.includes(region) === false);
        return missing.length === 0 ? [] : [{ path: `${at}.pagerTopics`, got, allowed: `add ${missing.join(', ')}` }];
      }),
  },
];

/** Each of these regions has urgent alarms: a witness has those of its Cassandra node. */
function alarmRegions({ regions, kind, keepsData }: Environment): readonly string[] {
  const names = regions.map(({ name }) => name);
  if (kind === 'cluster') return [...new Set([...names, ROUTE_53_METRICS_REGION])];
  return keepsData ? names : [];
}

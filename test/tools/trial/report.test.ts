/** Tests the report of a trial deployment. */

import { expect, test } from '@jest/globals';
import type { Properties } from '../../../cli/topology/assembly.ts';
import { reportJson, reportLines, type TrialResult, trialPassed } from '../../../tools/trial/report.ts';
import { type Coverage, createResourceRegistry, type Difference } from '../../../tools/trial/resource-registry.ts';
import { stackWith } from '../../support/stack-with.ts';

const NETWORK = stackWith('network', {});
const IMAGES = stackWith('images', {});

test('reports success and lists the types that moto lacks', () => {
  const trial = trialOf([], []);
  expect(trialPassed(trial)).toBe(true);
  expect(reportLines(trial)).toEqual([
    'network  1 created',
    'images   1 modelled, 1 only checked',
    '',
    '1 created, 1 modelled, 1 only checked; all as declared',
    'modelled, since moto lacks them: 1 AWS::ImageBuilder::Image',
    'checked, since moto lacks them: 1 AWS::SSM::Association',
  ]);
});

test('lists errors and differences under their stack, and only counts skipped resources', () => {
  const fault = { stack: 'images', id: 'Recipe', type: 'AWS::ImageBuilder::ImageRecipe' };
  const trial = trialOf(
    [{ path: 'CidrBlock', declared: '10.1.0.0/16', actual: '10.2.0.0/16' }],
    [
      { ...fault, message: 'refers to Component, which the template does not have', waits: false },
      { ...fault, id: 'Pipeline', message: 'images/Recipe was not created', waits: true },
    ],
  );
  expect(trialPassed(trial)).toBe(false);
  expect(reportLines(trial).slice(0, 6)).toEqual([
    'network  1 created, 1 differing from the template',
    '  DIFFERS  Vpc.CidrBlock (AWS::EC2::VPC): declared "10.1.0.0/16", actual "10.2.0.0/16"',
    'images   1 modelled, 1 only checked, 1 failed, 1 skipped',
    '  FAILED   Recipe (AWS::ImageBuilder::ImageRecipe): refers to Component, which the template does not have',
    '',
    '1 created, 1 modelled, 1 only checked, 1 differing from the template, 1 failed, 1 skipped',
  ]);
  expect(reportJson(trial)).toMatchObject({
    resources: [
      { stack: 'network', id: 'Vpc', physicalId: 'vpc-1', coverage: 'made' },
      { coverage: 'modelled' },
      { coverage: 'checked' },
    ],
    faults: [{ id: 'Recipe' }, { id: 'Pipeline' }],
  });
});

function trialOf(differences: readonly Difference[], faults: TrialResult['faults']): TrialResult {
  const registry = createResourceRegistry();
  const one = (coverage: Coverage, type: string) => ({
    coverage,
    attributes: {},
    declared: {} as Properties,
    resource: { Type: type },
  });
  registry.add({ ...one('made', 'AWS::EC2::VPC'), stack: NETWORK, id: 'Vpc', physicalId: 'vpc-1' });
  registry.add({ ...one('modelled', 'AWS::ImageBuilder::Image'), stack: IMAGES, id: 'Image', physicalId: 'arn:image' });
  registry.add({ ...one('checked', 'AWS::SSM::Association'), stack: IMAGES, id: 'Daily', physicalId: 'daily' });
  const inspected = registry.resources.map((resource) => ({
    resource,
    differences: resource.id === 'Vpc' ? differences : [],
  }));
  return { stacks: [NETWORK, IMAGES], registry, faults, inspected };
}

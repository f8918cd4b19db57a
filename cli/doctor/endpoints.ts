/** `picl-idp doctor` checks of the VPC endpoints that replace the dbwriters' internet access. */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { endpointsOf, endpointZones } from '../../lib/model/endpoints.ts';
import { servingRegions, syncOf, twoRegionsOf } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { type Check, checkEach, fault, ok, type Result, warning } from './finding.ts';

/** Reports nothing where the setting cannot close the dbwriters' internet access. */
export const dbwriterIsolationCheck: Check = {
  name: 'dbwriter isolation',
  async run({ environment }) {
    if (environment.kind === 'box' || syncOf(environment) !== undefined) return [];
    const result = environment.security?.isolateDbwriters
      ? ok('configured: dbwriters reach AWS only through VPC endpoints')
      : warning(
          'dbwriters may connect to any address on port 443',
          'set security.isolateDbwriters (docs/aws/auditing.md)',
        );
    return [{ subject: 'dbwriter isolation', ...result }];
  },
};

/** AWS does not document in which zones the SES API has endpoints, nor whether they accept a policy. */
export const sesEndpointCheck: Check = {
  name: 'SES endpoint',
  async run({ environment }) {
    const subject = ({ name }: Region) => `SES endpoint ${name}`;
    const hasEndpoint = endpointsOf(environment).some(({ service }) => service === 'email');
    return checkEach(hasEndpoint ? servingRegions(environment) : [], {
      subject,
      find: async (region) => ({ subject: subject(region), ...(await checkSesEndpoint(environment, region)) }),
    });
  },
};

async function checkSesEndpoint(environment: Environment, region: Region): Promise<Result> {
  const { EC2 } = (await import('@aws-sdk/client-ec2')).default;
  const serviceName = `com.amazonaws.${region.name}.email`;
  // An unknown name in `ServiceNames` is an error, whereas a filter returns no result.
  const { ServiceDetails: [service] = [] } = await withClient(new EC2({ region: region.name }), (client) =>
    client.describeVpcEndpointServices(
      { Filters: [{ Name: 'service-name', Values: [serviceName] }] },
      timeoutOptions(),
    ),
  );
  const turnOff = 'remove security.isolateDbwriters';
  if (service === undefined) return fault(`AWS does not offer ${serviceName}`, turnOff);
  if (service.VpcEndpointPolicySupported !== true) return fault(`${serviceName} accepts no endpoint policy`, turnOff);
  const zones = endpointZones('email', region, twoRegionsOf(environment).endpointZones);
  const missing = zones.filter(({ name }) => !service.AvailabilityZones?.includes(name)).map(({ id }) => id);
  if (missing.length === 0) return ok(`offered in ${zones.map(({ id }) => id).join(', ')}`);
  return fault(
    `${serviceName} is not offered in ${missing.join(', ')}`,
    `${turnOff}, or, in a clone, add those zones to ZONES_WITHOUT_SES_ENDPOINT in regions/aws-facts.ts`,
  );
}

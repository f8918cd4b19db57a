/** The base class that keeps a stack's template independent of the app's feature flags and metadata options. */

import { DefaultStackSynthesizer, Stack, type StackProps } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { BOOTSTRAP_QUALIFIER, BUNDLE_OUR_STACKS } from '../model/app-protocol.ts';

/** The context that changes these templates. A permissions boundary is deliberately inherited from the app. */
const CONTEXT = {
  '@aws-cdk/core:aspectPrioritiesMutating': true,
  '@aws-cdk/core:assetHashSalt': '',
  '@aws-cdk/core:defaultCrossStackReferences': 'strong',
  '@aws-cdk/core:enablePartitionLiterals': true,
  '@aws-cdk/core:explicitStackTags': true,
  '@aws-cdk/core:stackRelativeExports': true,
  'aws:cdk:disable-creation-stack-traces': true,
  'aws:cdk:enable-asset-metadata': false,
  'aws:cdk:enable-path-metadata': false,
};

const sharedApps = new WeakSet<Construct>();

/**
 * Makes these stacks ignore the app's bootstrap qualifier and default synthesizer. `picl-idp deploy` restricts the
 * execution role of its bootstrap, which would break the app's other stacks if they shared it.
 */
export function useSeparateBootstrap(app: Construct): void {
  sharedApps.add(app);
}

export abstract class BaseStack extends Stack {
  constructor(scope: Construct, id: string, props: StackProps) {
    const synthesizer = sharedApps.has(scope)
      ? new DefaultStackSynthesizer({ qualifier: BOOTSTRAP_QUALIFIER })
      : undefined;
    super(scope, id, { ...props, synthesizer, analyticsReporting: false, suppressTemplateIndentation: false });
    for (const [key, value] of Object.entries(CONTEXT)) this.node.setContext(key, value);
  }

  override get bundlingRequired(): boolean {
    return this.node.tryGetContext(BUNDLE_OUR_STACKS) === true || super.bundlingRequired;
  }
}

/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * CloudWatch, CloudTrail, EventBridge, OpenSearch, Budgets, Scheduler, Systems Manager and AWS Backup resources.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them. `taken` lists the names already in use. For
 * operations that moto lacks, `context.check` only validates the parameters.
 */

import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import {
  callForResource,
  findInList,
  type ReadCall,
  type ResourceHandlers,
  readFromList,
  tagMap,
  toJsonString,
  valueAtPath,
  withStackTags,
} from './resource-handler.ts';

export const OPERATIONS_HANDLERS: ResourceHandlers = {
  'AWS::Logs::LogGroup': {
    create: async (context, declared) => {
      const { LogGroupName: name = context.generatedName(512), RetentionInDays: days, Tags: tags, ...rest } = declared;
      const declaredTags = Object.fromEntries(
        asArray(tags)
          .map(asObject)
          .map(({ Key, Value = null }) => [String(Key), Value]),
      );
      await context.call('logs:CreateLogGroup', { ...rest, logGroupName: name, tags: tagMap(context, declaredTags) });
      if (days !== undefined)
        await context.call('logs:PutRetentionPolicy', { logGroupName: name, retentionInDays: days });
      const arn = `arn:aws:logs:${context.region}:${context.account}:log-group:${name}:*`;
      return { physicalId: String(name), attributes: { Arn: arn } };
    },
    read: readFromList('logs:DescribeLogGroups', 'logGroups', 'logGroupName'),
  },
  'AWS::Logs::ResourcePolicy': {
    create: async (context, declared) => {
      await context.call('logs:PutResourcePolicy', declared);
      return { physicalId: String(declared['PolicyName']), attributes: {} };
    },
    read: readFromList('logs:DescribeResourcePolicies', 'resourcePolicies', 'policyName'),
    taken: async (query) =>
      asArray((await query('logs:DescribeResourcePolicies'))['resourcePolicies']).map((policy) =>
        String(asObject(policy)['policyName']),
      ),
  },
  'AWS::OpenSearchService::Domain': {
    create: async (context, declared) => {
      const { AccessPolicies: policies, Tags: tags, ...rest } = declared;
      const parameters = { ...rest, AccessPolicies: toJsonString(policies), TagList: withStackTags(context, tags) };
      const domain = await callForResource(context, 'opensearch:CreateDomain', parameters, {
        responsePath: 'DomainStatus',
        id: 'DomainName',
      });
      const { Endpoint: endpoint, Endpoints: endpoints } = domain.attributes;
      return {
        ...domain,
        attributes: { ...domain.attributes, DomainEndpoint: endpoint ?? valueAtPath(endpoints, 'vpc') ?? null },
      };
    },
    read: async (query, { physicalId: DomainName }) =>
      asObject((await query('opensearch:DescribeDomain', { DomainName }))['DomainStatus']),
    taken: async (query) =>
      asArray((await query('opensearch:ListDomainNames'))['DomainNames']).map((domain) =>
        String(asObject(domain)['DomainName']),
      ),
  },
  'AWS::CloudWatch::Alarm': {
    create: async (context, declared) => {
      const name = String(declared['AlarmName'] ?? context.generatedName(255));
      await context.call('cloudwatch:PutMetricAlarm', {
        ...declared,
        AlarmName: name,
        Tags: withStackTags(context, undefined),
      });
      const arn = `arn:aws:cloudwatch:${context.region}:${context.account}:alarm:${name}`;
      return { physicalId: name, attributes: { Arn: arn } };
    },
    read: readFromList('cloudwatch:DescribeAlarms', 'MetricAlarms', 'AlarmName'),
    taken: async (query) =>
      asArray((await query('cloudwatch:DescribeAlarms'))['MetricAlarms']).map((alarm) =>
        String(asObject(alarm)['AlarmName']),
      ),
  },
  'AWS::CloudTrail::Trail': {
    create: async (context, { TrailName: Name, IsLogging: isLogging, Tags: tags, ...rest }) => {
      const parameters = { ...rest, Name, TagsList: withStackTags(context, tags) };
      const trail = await callForResource(context, 'cloudtrail:CreateTrail', parameters, { id: 'Name' });
      // Moto gives a new trail no event selectors. These are the defaults on AWS.
      const EventSelectors = [{ ReadWriteType: 'All', IncludeManagementEvents: true }];
      await context.call('cloudtrail:PutEventSelectors', { TrailName: Name, EventSelectors });
      if (isLogging === true) await context.call('cloudtrail:StartLogging', { Name });
      return trail;
    },
    read: async (query, { physicalId: Name }) => {
      const trail = asObject((await query('cloudtrail:GetTrail', { Name }))['Trail']);
      const status = await query('cloudtrail:GetTrailStatus', { Name });
      return {
        ...trail,
        ...status,
        TrailName: Name,
        EnableLogFileValidation: trail['LogFileValidationEnabled'] ?? null,
      };
    },
  },
  'AWS::Events::Rule': {
    create: async (context, { EventPattern: pattern, Tags: tags, ...rest }) => {
      const Name = context.generatedName(64);
      const parameters = { ...rest, Name, EventPattern: toJsonString(pattern), Tags: withStackTags(context, tags) };
      const rule = await context.call('events:PutRule', parameters);
      return { physicalId: Name, attributes: { Arn: rule['RuleArn'] ?? null } };
    },
    read: (query, { physicalId: Name }) => query('events:DescribeRule', { Name }),
  },
  'AWS::CloudWatch::Dashboard': {
    create: async (context, declared) => {
      await context.call('cloudwatch:PutDashboard', declared);
      return { physicalId: String(declared['DashboardName']), attributes: {} };
    },
    read: (query, { physicalId: DashboardName }) => query('cloudwatch:GetDashboard', { DashboardName }),
    taken: async (query) =>
      asArray((await query('cloudwatch:ListDashboards'))['DashboardEntries']).map((dashboard) =>
        String(asObject(dashboard)['DashboardName']),
      ),
  },
  'AWS::Budgets::Budget': {
    create: async (context, declared) => {
      await context.call('budgets:CreateBudget', { AccountId: context.account, ...declared });
      return { physicalId: String(valueAtPath(declared, 'Budget.BudgetName')), attributes: {} };
    },
    read: async (query, { physicalId: BudgetName }, { Budget: budget }) => {
      // The account ID is not a template property, so it is read from the caller identity.
      const response = await query('budgets:DescribeBudgets', { AccountId: await accountId(query) });
      const actualBudget = findInList(response, 'Budgets', {
        BudgetName: String(asObject(budget)['BudgetName'] ?? BudgetName),
      });
      const notifications = await query('budgets:DescribeNotificationsForBudget', {
        AccountId: await accountId(query),
        BudgetName,
      });
      const notificationEntries = asArray(notifications['Notifications']).map((Notification) => ({ Notification }));
      return actualBudget && { Budget: actualBudget, NotificationsWithSubscribers: notificationEntries };
    },
    writeOnly: ['Subscribers'],
  },
  'AWS::Scheduler::ScheduleGroup': {
    create: async (context, declared) => {
      const group = await context.call('scheduler:CreateScheduleGroup', {
        ...declared,
        Tags: withStackTags(context, declared['Tags']),
      });
      return { physicalId: String(declared['Name']), attributes: { Arn: group['ScheduleGroupArn'] ?? null } };
    },
    read: readFromList('scheduler:ListScheduleGroups', 'ScheduleGroups', 'Name'),
  },
  'AWS::Scheduler::Schedule': {
    create: async (context, declared) => {
      const parameters = { Name: context.generatedName(64), ...declared };
      const schedule = await context.call('scheduler:CreateSchedule', parameters);
      return { physicalId: parameters.Name, attributes: { Arn: schedule['ScheduleArn'] ?? null } };
    },
    read: (query, { physicalId: Name }, { GroupName }) => query('scheduler:GetSchedule', { Name, GroupName }),
  },
  'AWS::SSM::Document': {
    create: async (context, declared) => {
      const { Content: content, UpdateMethod: _, ...rest } = declared;
      const parameters = { Name: context.generatedName(128), ...rest, Content: toJsonString(content) };
      await context.call('ssm:CreateDocument', { ...parameters, Tags: withStackTags(context, declared['Tags']) });
      return { physicalId: parameters.Name, attributes: {} };
    },
    read: async (query, { physicalId: Name }) => ({
      ...asObject((await query('ssm:DescribeDocument', { Name }))['Document']),
      Content: (await query('ssm:GetDocument', { Name }))['Content'] ?? null,
    }),
    // This property only controls how CloudFormation updates the document.
    writeOnly: ['UpdateMethod'],
  },
  'AWS::SSM::Parameter': {
    create: async (context, declared) => {
      const parameters = { Name: `CFN-${context.generatedName(64)}`, ...declared };
      await context.call('ssm:PutParameter', { ...parameters, Tags: withStackTags(context, undefined) });
      return { physicalId: parameters.Name, attributes: { Value: declared['Value'] ?? null } };
    },
    read: async (query, { physicalId: Name }) => asObject((await query('ssm:GetParameter', { Name }))['Parameter']),
    writeOnly: ['Tags'],
  },
  'AWS::SSM::Association': {
    create: async (context, declared) => {
      const targets = asArray(declared['Targets'])
        .map(asObject)
        .map(({ Key, Values }) => ({ Key, Values }));
      await context.check('ssm:CreateAssociation', { ...declared, Targets: targets });
      await context.call('ssm:DescribeDocument', { Name: declared['Name'] });
      return { physicalId: context.generatedName(36), attributes: {} };
    },
  },
  'AWS::Backup::BackupVault': {
    create: async (context, declared) => {
      const { LockConfiguration: lock, BackupVaultTags: tags, AccessPolicy: policy, ...rest } = declared;
      const parameters = { ...rest, BackupVaultTags: tagMap(context, tags) };
      const vault = await callForResource(context, 'backup:CreateBackupVault', parameters, { id: 'BackupVaultName' });
      if (lock !== undefined) {
        const lockParameters = { BackupVaultName: vault.physicalId, ...asObject(lock) };
        await context.call('backup:PutBackupVaultLockConfiguration', lockParameters);
      }
      if (policy !== undefined) {
        const policyParameters = { BackupVaultName: vault.physicalId, Policy: toJsonString(policy) };
        await context.check('backup:PutBackupVaultAccessPolicy', policyParameters);
      }
      return vault;
    },
    read: async (query, created, declared) => {
      const vault = await readFromList('backup:ListBackupVaults', 'BackupVaultList', 'BackupVaultName')(
        query,
        created,
        declared,
      );
      // The API returns the lock settings as top-level fields of the vault, and the grace period only as a date.
      const { ChangeableForDays: graceDays } = asObject(declared['LockConfiguration']);
      return vault && { ...vault, LockConfiguration: { ...vault, ChangeableForDays: graceDays ?? null } };
    },
    writeOnly: ['AccessPolicy'],
  },
  'AWS::Backup::BackupPlan': {
    create: async (context, declared) => {
      const { BackupPlanRule: rules, ...plan } = asObject(declared['BackupPlan']);
      const parameters = { BackupPlan: { ...plan, Rules: asArray(rules).map(asObject).map(planRule) } };
      const BackupPlanTags = tagMap(context, undefined);
      return callForResource(
        context,
        'backup:CreateBackupPlan',
        { ...parameters, BackupPlanTags },
        { id: 'BackupPlanId' },
      );
    },
    read: async (query, { physicalId: BackupPlanId }) => {
      const { Rules: rules = null, ...plan } = asObject(
        (await query('backup:GetBackupPlan', { BackupPlanId }))['BackupPlan'],
      );
      const templateRules = asArray(rules)
        .map(asObject)
        .map((rule) => ({ ...rule, TargetBackupVault: rule['TargetBackupVaultName'] ?? null }));
      return { BackupPlan: { ...plan, BackupPlanRule: templateRules } };
    },
  },
  'AWS::Backup::BackupSelection': {
    create: async (context, declared) => {
      await context.check('backup:CreateBackupSelection', declared);
      await context.call('backup:GetBackupPlan', { BackupPlanId: declared['BackupPlanId'] });
      return { physicalId: context.generatedName(36), attributes: {} };
    },
  },
};

async function accountId(query: ReadCall): Promise<string> {
  return String((await query('sts:GetCallerIdentity'))['Account']);
}

function planRule({ TargetBackupVault: vault, ...rule }: Properties): object {
  return { ...rule, TargetBackupVaultName: vault };
}

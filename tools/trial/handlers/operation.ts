/**
 * Resource handlers for operational services: CloudWatch, OpenSearch, Budgets, Scheduler, Systems Manager and AWS
 * Backup.
 */

import { items, members, type Properties } from '../../../operator/assembly.ts';
import {
  type Ask,
  among,
  at,
  create,
  documentText,
  found,
  type ResourceHandlers,
  tagMap,
  tagsOf,
} from './resource-handler.ts';

export const OPERATION: ResourceHandlers = {
  'AWS::Logs::LogGroup': {
    make: async (site, declared) => {
      const { LogGroupName: name = site.generatedName(512), RetentionInDays: days, Tags: tags, ...rest } = declared;
      const own = Object.fromEntries(
        items(tags)
          .map(members)
          .map(({ Key, Value = null }) => [String(Key), Value]),
      );
      await site.call('logs:CreateLogGroup', { ...rest, logGroupName: name, tags: tagMap(site, own) });
      if (days !== undefined) await site.call('logs:PutRetentionPolicy', { logGroupName: name, retentionInDays: days });
      const arn = `arn:aws:logs:${site.region}:${site.account}:log-group:${name}:*`;
      return { physicalId: String(name), attributes: { Arn: arn } };
    },
    read: among('logs:DescribeLogGroups', 'logGroups', 'logGroupName'),
  },
  'AWS::Logs::ResourcePolicy': {
    make: async (site, declared) => {
      await site.call('logs:PutResourcePolicy', declared);
      return { physicalId: String(declared['PolicyName']), attributes: {} };
    },
    read: among('logs:DescribeResourcePolicies', 'resourcePolicies', 'policyName'),
    taken: async (ask) =>
      items((await ask('logs:DescribeResourcePolicies'))['resourcePolicies']).map((one) =>
        String(members(one)['policyName']),
      ),
  },
  'AWS::OpenSearchService::Domain': {
    make: async (site, declared) => {
      const { AccessPolicies: policies, Tags: tags, ...rest } = declared;
      const parameters = { ...rest, AccessPolicies: documentText(policies), TagList: tagsOf(site, tags) };
      const domain = await create(site, 'opensearch:CreateDomain', parameters, {
        answer: 'DomainStatus',
        id: 'DomainName',
      });
      const { Endpoint: endpoint, Endpoints: endpoints } = domain.attributes;
      return {
        ...domain,
        attributes: { ...domain.attributes, DomainEndpoint: endpoint ?? at(endpoints, 'vpc') ?? null },
      };
    },
    read: async (ask, { physicalId: DomainName }) =>
      members((await ask('opensearch:DescribeDomain', { DomainName }))['DomainStatus']),
  },
  'AWS::CloudWatch::Alarm': {
    make: async (site, declared) => {
      const name = String(declared['AlarmName'] ?? site.generatedName(255));
      await site.call('cloudwatch:PutMetricAlarm', { ...declared, AlarmName: name, Tags: tagsOf(site, undefined) });
      const arn = `arn:aws:cloudwatch:${site.region}:${site.account}:alarm:${name}`;
      return { physicalId: name, attributes: { Arn: arn } };
    },
    read: among('cloudwatch:DescribeAlarms', 'MetricAlarms', 'AlarmName'),
    taken: async (ask) =>
      items((await ask('cloudwatch:DescribeAlarms'))['MetricAlarms']).map((one) => String(members(one)['AlarmName'])),
  },
  'AWS::CloudWatch::Dashboard': {
    make: async (site, declared) => {
      await site.call('cloudwatch:PutDashboard', declared);
      return { physicalId: String(declared['DashboardName']), attributes: {} };
    },
    read: (ask, { physicalId: DashboardName }) => ask('cloudwatch:GetDashboard', { DashboardName }),
    taken: async (ask) =>
      items((await ask('cloudwatch:ListDashboards'))['DashboardEntries']).map((one) =>
        String(members(one)['DashboardName']),
      ),
  },
  'AWS::Budgets::Budget': {
    make: async (site, declared) => {
      await site.call('budgets:CreateBudget', { AccountId: site.account, ...declared });
      return { physicalId: String(at(declared, 'Budget.BudgetName')), attributes: {} };
    },
    read: async (ask, { physicalId: BudgetName }, { Budget: budget }) => {
      // The account ID is not a template property, so it is read from the caller identity.
      const answer = await ask('budgets:DescribeBudgets', { AccountId: await accountId(ask) });
      const one = found(answer, 'Budgets', { BudgetName: String(members(budget)['BudgetName'] ?? BudgetName) });
      const notifications = await ask('budgets:DescribeNotificationsForBudget', {
        AccountId: await accountId(ask),
        BudgetName,
      });
      const each = items(notifications['Notifications']).map((Notification) => ({ Notification }));
      return one && { Budget: one, NotificationsWithSubscribers: each };
    },
    writeOnly: ['Subscribers'],
  },
  'AWS::Scheduler::ScheduleGroup': {
    make: async (site, declared) => {
      const group = await site.call('scheduler:CreateScheduleGroup', {
        ...declared,
        Tags: tagsOf(site, declared['Tags']),
      });
      return { physicalId: String(declared['Name']), attributes: { Arn: group['ScheduleGroupArn'] ?? null } };
    },
    read: among('scheduler:ListScheduleGroups', 'ScheduleGroups', 'Name'),
  },
  'AWS::Scheduler::Schedule': {
    make: async (site, declared) => {
      const parameters = { Name: site.generatedName(64), ...declared };
      const schedule = await site.call('scheduler:CreateSchedule', parameters);
      return { physicalId: parameters.Name, attributes: { Arn: schedule['ScheduleArn'] ?? null } };
    },
    read: (ask, { physicalId: Name }, { GroupName }) => ask('scheduler:GetSchedule', { Name, GroupName }),
  },
  'AWS::SSM::Document': {
    make: async (site, declared) => {
      const { Content: content, UpdateMethod: _, ...rest } = declared;
      const parameters = { Name: site.generatedName(128), ...rest, Content: documentText(content) };
      await site.call('ssm:CreateDocument', { ...parameters, Tags: tagsOf(site, declared['Tags']) });
      return { physicalId: parameters.Name, attributes: {} };
    },
    read: async (ask, { physicalId: Name }) => ({
      ...members((await ask('ssm:DescribeDocument', { Name }))['Document']),
      Content: (await ask('ssm:GetDocument', { Name }))['Content'] ?? null,
    }),
    // This property only controls how CloudFormation updates the document.
    writeOnly: ['UpdateMethod'],
  },
  'AWS::SSM::Association': {
    make: async (site, declared) => {
      const targets = items(declared['Targets'])
        .map(members)
        .map(({ Key, Values }) => ({ Key, Values }));
      await site.check('ssm:CreateAssociation', { ...declared, Targets: targets });
      await site.call('ssm:DescribeDocument', { Name: declared['Name'] });
      return { physicalId: site.generatedName(36), attributes: {} };
    },
  },
  'AWS::Backup::BackupVault': {
    make: async (site, declared) => {
      const { LockConfiguration: lock, BackupVaultTags: tags, ...rest } = declared;
      const parameters = { ...rest, BackupVaultTags: tagMap(site, tags) };
      const vault = await create(site, 'backup:CreateBackupVault', parameters, { id: 'BackupVaultName' });
      if (lock !== undefined) {
        const bounds = { BackupVaultName: vault.physicalId, ...members(lock) };
        await site.call('backup:PutBackupVaultLockConfiguration', bounds);
      }
      return vault;
    },
    read: async (ask, made, declared) => {
      const vault = await among('backup:ListBackupVaults', 'BackupVaultList', 'BackupVaultName')(ask, made, declared);
      return vault && { ...vault, LockConfiguration: vault };
    },
  },
  'AWS::Backup::BackupPlan': {
    make: async (site, declared) => {
      const { BackupPlanRule: rules, ...plan } = members(declared['BackupPlan']);
      const parameters = { BackupPlan: { ...plan, Rules: items(rules).map(members).map(planRule) } };
      const BackupPlanTags = tagMap(site, undefined);
      return create(site, 'backup:CreateBackupPlan', { ...parameters, BackupPlanTags }, { id: 'BackupPlanId' });
    },
    read: async (ask, { physicalId: BackupPlanId }) => {
      const { Rules: rules = null, ...plan } = members(
        (await ask('backup:GetBackupPlan', { BackupPlanId }))['BackupPlan'],
      );
      const each = items(rules)
        .map(members)
        .map((rule) => ({ ...rule, TargetBackupVault: rule['TargetBackupVaultName'] ?? null }));
      return { BackupPlan: { ...plan, BackupPlanRule: each } };
    },
  },
  'AWS::Backup::BackupSelection': {
    make: async (site, declared) => {
      await site.check('backup:CreateBackupSelection', declared);
      await site.call('backup:GetBackupPlan', { BackupPlanId: declared['BackupPlanId'] });
      return { physicalId: site.generatedName(36), attributes: {} };
    },
  },
};

async function accountId(ask: Ask): Promise<string> {
  return String((await ask('sts:GetCallerIdentity'))['Account']);
}

function planRule({ TargetBackupVault: vault, ...rule }: Properties): object {
  return { ...rule, TargetBackupVaultName: vault };
}

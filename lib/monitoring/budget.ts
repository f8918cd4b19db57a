/** An environment's monthly cost budget. */

import { createHash } from 'node:crypto';
import { CfnBudget } from 'aws-cdk-lib/aws-budgets';
import { Construct } from 'constructs';

const PERCENT_SPENT = 80;
const PERCENT_FORECAST = 100;
const SUFFIX_CHARACTERS = 6;
/** The budget is named after its runbook entry, because AWS's email shows the name but cannot include a link. */
const RUNBOOK_TITLE = 'The budget is nearly spent';

export interface BudgetProps {
  readonly environmentName: string;
  readonly dollarsAMonth: number;
  /** The email address that receives the notifications. */
  readonly mailbox: string;
}

/** Resources: an account-wide budget that sends an email at 80% of actual spend and at 100% of forecast spend. */
export class Budget extends Construct {
  constructor(scope: Construct, id: string, { environmentName, dollarsAMonth, mailbox }: BudgetProps) {
    super(scope, id);
    // Changing the email address replaces the budget. CloudFormation creates the new one first, so it needs a different
    // name.
    const nameSuffix = createHash('sha256').update(mailbox).digest('hex').slice(0, SUFFIX_CHARACTERS);
    const notify = (notificationType: 'ACTUAL' | 'FORECASTED', threshold: number) => ({
      notification: { notificationType, comparisonOperator: 'GREATER_THAN', threshold, thresholdType: 'PERCENTAGE' },
      subscribers: [{ subscriptionType: 'EMAIL', address: mailbox }],
    });
    new CfnBudget(this, 'Budget', {
      budget: {
        budgetName: `${environmentName} / ${RUNBOOK_TITLE} / ${nameSuffix}`,
        budgetType: 'COST',
        timeUnit: 'MONTHLY',
        budgetLimit: { amount: dollarsAMonth, unit: 'USD' },
      },
      notificationsWithSubscribers: [notify('ACTUAL', PERCENT_SPENT), notify('FORECASTED', PERCENT_FORECAST)],
    });
  }
}

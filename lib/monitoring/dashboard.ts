/** An environment's CloudWatch dashboard, which shows all regions side by side. */

import { CfnDashboard } from 'aws-cdk-lib/aws-cloudwatch';
import { Construct } from 'constructs';

const COLUMNS = 24;
const ROW_HEIGHT = 6;

/** A dashboard row with one graph per region. SEARCH expressions avoid references to resources in other regions. */
interface Row {
  readonly title: string;
  readonly expressions: readonly string[];
}

const ROWS: readonly Row[] = [
  {
    title: 'requests',
    expressions: [search('AWS/ApplicationELB,LoadBalancer', 'RequestCount', 'Sum')],
  },
  {
    title: '5xx responses',
    expressions: [
      search('AWS/ApplicationELB,LoadBalancer', 'HTTPCode_Target_5XX_Count', 'Sum'),
      search('AWS/ApplicationELB,LoadBalancer', 'HTTPCode_ELB_5XX_Count', 'Sum'),
    ],
  },
  {
    title: 'p99 latency (seconds)',
    expressions: [search('AWS/ApplicationELB,LoadBalancer', 'TargetResponseTime', 'p99')],
  },
  {
    title: 'instances in service',
    expressions: [search('AWS/AutoScaling,AutoScalingGroupName', 'GroupInServiceInstances', 'Minimum')],
  },
  {
    title: 'CPU utilization (%)',
    expressions: [search('AWS/EC2,AutoScalingGroupName', 'CPUUtilization', 'Average')],
  },
  {
    title: 'healthy NLB targets (Cassandra nodes and log routers)',
    expressions: [search('AWS/NetworkELB,LoadBalancer,TargetGroup', 'HealthyHostCount', 'Minimum')],
  },
  {
    title: 'EBS queue length',
    expressions: [search('AWS/EBS,VolumeId', 'VolumeQueueLength', 'Average')],
  },
];

const MYSQL_ROWS: readonly Row[] = [
  {
    title: 'MySQL CPU utilization (%)',
    expressions: [search('AWS/RDS,DBInstanceIdentifier', 'CPUUtilization', 'Average')],
  },
  {
    title: 'MySQL replica lag (ms)',
    expressions: [
      search('AWS/RDS,DBInstanceIdentifier', 'AuroraReplicaLag', 'Maximum'),
      search('AWS/RDS,DBClusterIdentifier', 'AuroraGlobalDBRPOLag', 'Maximum'),
    ],
  },
];

const SYNC_ROWS: readonly Row[] = [
  {
    title: 'MySQL volume size (bytes)',
    expressions: [search('AWS/RDS,DBClusterIdentifier', 'VolumeBytesUsed', 'Average')],
  },
];

export interface DashboardProps {
  readonly environmentName: string;
  readonly regionNames: readonly string[];
  /** @default false */
  readonly hasMysql?: boolean;
  /** @default false */
  readonly hasSync?: boolean;
}

/** Resources: one dashboard, in the primary region, that reads the metrics of every region. */
export class Dashboard extends Construct {
  constructor(scope: Construct, id: string, { environmentName, regionNames, hasMysql, hasSync }: DashboardProps) {
    super(scope, id);
    const width = Math.floor(COLUMNS / regionNames.length);
    const rows = [...ROWS, ...(hasMysql || hasSync ? MYSQL_ROWS : []), ...(hasSync ? SYNC_ROWS : [])];
    const widgets = rows.flatMap(({ title, expressions }, row) =>
      regionNames.map((region, column) => ({
        type: 'metric',
        x: column * width,
        y: row * ROW_HEIGHT,
        width,
        height: ROW_HEIGHT,
        properties: {
          title: `${region}: ${title}`,
          region,
          view: 'timeSeries',
          period: 60,
          metrics: expressions.map((expression, index) => [{ expression, id: `e${index}` }]),
        },
      })),
    );
    new CfnDashboard(this, 'Dashboard', {
      dashboardName: `picl-idp-${environmentName}`,
      dashboardBody: JSON.stringify({ widgets }),
    });
  }
}

function search(schema: string, metric: string, statistic: string): string {
  return `SEARCH('{${schema}} MetricName="${metric}"', '${statistic}', 60)`;
}

/** What `one-process.ts` and `separate-processes.ts` have in common: the two ways to run the services of a box. */

import type { RequestListener } from 'node:http';
import type { PortSharing } from '../../platform/http/main-port.ts';
import type { Admin } from '../admin/start.ts';
import type { Output } from '../logs/output.ts';
import type { BoxCertificate } from '../network/certificate.ts';
import type { BoxPlan, Role } from '../plan/roles.ts';
import type { Shutdown, Stoppable } from '../processes/shutdown.ts';

export interface RunnerContext {
  readonly plan: BoxPlan;
  /** The directory of the running release. */
  readonly release: string;
  readonly certificate: BoxCertificate | undefined;
  readonly output: Output;
  /** Receives the services' Prometheus reports. Undefined if metrics are off. */
  readonly collectMetrics: ((report: unknown) => void) | undefined;
  readonly shutdown: Shutdown;
  /** Undefined without `--admin`, which needs one process. */
  readonly admin: Admin | undefined;
  /** Undefined if backups are off. */
  readonly backupMonitor: RequestListener | undefined;
}

export type CreateRoleRunner = (context: RunnerContext) => RoleRunner | Promise<RoleRunner>;

export interface RoleRunner {
  /** The service may not be ready yet when this resolves. */
  start(role: Role): Promise<Stoppable>;
  /** How a server in this process reaches the token server and the storage service. Call it after their `start`. */
  sharing(): PortSharing;
}

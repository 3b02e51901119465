// The responses of the routes below /kornak/dashboard.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';

export const DASHBOARD_STATUS = z.object({
  /** The dashboard's address, or null if this member serves none. */
  url: z.string().nullable(),
  /** True wherever a dashboard is served. 0.13.0 requires it. */
  login_required: z.boolean().optional(),
  /** Both are absent unless setup has configured them. */
  virtual_ip: z.object({ address: z.string(), is_held: z.boolean() }).optional(),
  load_balancer: z.string().optional(),
  /** Why the dashboard is not served as configured. */
  problem: z.object({ code: z.string(), message: z.string(), hint: z.string() }).nullable(),
});
export type DashboardStatus = Shape<typeof DASHBOARD_STATUS>;

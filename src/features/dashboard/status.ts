// The responses of the routes below /kornak/dashboard.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';

export const DASHBOARD_STATUS = z.object({
  /** The dashboard's address, or null if this member serves none. */
  url: z.string().nullable(),
  /** Always true. Kornak 0.12 and older admitted viewers without a login if no users were configured. */
  login_required: z.boolean(),
  /** Both are absent unless setup has configured them, and before Kornak 0.5. */
  virtual_ip: z.object({ address: z.string(), is_held: z.boolean() }).optional(),
  load_balancer: z.string().optional(),
  /** Why the dashboard is not served as configured. */
  problem: z.object({ code: z.string(), message: z.string(), hint: z.string() }).nullable(),
});
export type DashboardStatus = Shape<typeof DASHBOARD_STATUS>;

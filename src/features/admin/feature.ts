// The member's side of `kornakctl tune`, `user`, `database`, `secrets`, `tls` and `firewall`.
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Feature } from '../feature.ts';
import { AdminService } from './admin-service.ts';
import { writeMarker } from './inbox.ts';
import { ADMIN_ROUTES } from './routes.ts';

export const adminFeature: Feature<'admin', AdminService> = {
  name: 'admin',
  routes: ADMIN_ROUTES,
  async start(context) {
    const { member, name, dir } = context;
    if (member === undefined) throw new Refusal(ADMIN_ERRORS.noMember({ name }));
    return new AdminService(
      context as typeof context & { member: typeof member },
      await writeMarker(dir, member.runAs),
    );
  },
};

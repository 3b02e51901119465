// A real cluster in which every member serves the dashboard.
import { passwordHashText } from '../../src/config/values/password-hash.ts';
import { newPasswordHash } from '../../src/features/dashboard/server/passwords.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { type ClusterOptions, type TestMember, until } from './kornak-cluster.ts';

export const PASSWORD = 'correct horse';
const MEMBERS = ['pg1', 'pg2', 'pg3'];

/** alice is an operator, and victor a viewer. `kornak` and `dashboard` are merged into those sections of each member's file. */
export async function dashboardCluster(kornak: object = {}, dashboard: object = {}): Promise<ClusterOptions> {
  const ports = await freePorts(MEMBERS.length);
  const password = passwordHashText(await newPasswordHash(PASSWORD));
  const users = [
    { name: 'alice', role: 'operator', password },
    { name: 'victor', role: 'viewer', password },
  ];
  return {
    members: MEMBERS,
    scope: 'shop',
    seed: true,
    more: (name) => ({
      kornak: { ...kornak, dashboard: { listen: `127.0.0.1:${ports[MEMBERS.indexOf(name)]}`, users, ...dashboard } },
    }),
  };
}

export function dashboardUrl(member: TestMember): Promise<string> {
  return until(`${member.name} serves the dashboard`, async () => {
    const { url } = (await member.api('/kornak/dashboard/status')).json;
    return typeof url === 'string' ? url : undefined;
  });
}

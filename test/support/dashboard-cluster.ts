// A real cluster in which every member serves the dashboard.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { passwordHashText } from '../../src/config/values/password-hash.ts';
import { newPasswordHash } from '../../src/features/dashboard/server/passwords.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { launch } from '../../src/local/process/launch.ts';
import { type ClusterOptions, type TestCluster, type TestMember, until } from './kornak-cluster.ts';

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

/** Runs `kornakctl dashboard --operator` until the test ends. */
export async function localDashboard(cluster: TestCluster) {
  const member = cluster.member('pg1');
  const logFile = join(cluster.dir, 'kornakctl-dashboard.log');
  const command = member.product.ctl(member.file, 'dashboard', '--operator', '--port', '0');
  const program = launch({ command, logFile, orphanSignal: 'KILL' });
  onTestFinished(() => program.signal('SIGKILL'));
  const [, url = '', user = '', password = ''] = await until(
    'kornakctl prints the login',
    async () =>
      /(http:\S+)\nLog in as (\S+) with the password (\S+)/.exec(await readFile(logFile, 'utf8')) ?? undefined,
  );
  return { program, url, user, password };
}

export function dashboardUrl(member: TestMember): Promise<string> {
  return until(`${member.name} serves the dashboard`, async () => {
    const { url } = (await member.api('/kornak/dashboard/status')).json;
    return typeof url === 'string' ? url : undefined;
  });
}

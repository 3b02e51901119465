// kornakctl dashboard: the same pages, served on localhost with kornakctl's access to the cluster.
import { randomBytes } from 'node:crypto';
import { DASHBOARD_PORT, DASHBOARD_SETTINGS, type DashboardUser } from '../../../config/features/dashboard.ts';
import { Redacted } from '../../../core/model/redacted.ts';
import { namedCluster, tryRead } from '../../../client/read-cluster.ts';
import { userName } from '../../../client/operator-identity.ts';
import { type CtlOptions, loadKornakSection } from '../../../client/ctl-config.ts';
import type { Session } from '../../../ctl/session.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { formatProblem } from '../../../errors/problem.ts';
import { findMembers } from '../../../client/members/find.ts';
import { Dashboard } from '../dashboard.ts';
import { listen, type Listener } from '../server/listen.ts';
import { newPasswordHash } from '../server/passwords.ts';
import type { DashboardSource, EtcdReading } from '../source.ts';

export interface LocalOptions {
  readonly cluster: string | undefined;
  readonly config: CtlOptions;
  readonly port: number | undefined;
  readonly isOperator: boolean;
  readonly memberUrls: readonly string[];
  readonly endpointsFile: string | undefined;
}

export async function serveLocally(options: LocalOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const settings = await loadKornakSection(DASHBOARD_SETTINGS, options.config, process.env);
  const source = await openSource(cluster, session, options.memberUrls);
  const configured = options.isOperator ? [] : (settings.users ?? []);
  const login = await temporaryLogin(options.isOperator ? 'operator' : 'viewer', configured);
  const dashboard = new Dashboard({ ...source, endpointsFile: options.endpointsFile });
  try {
    const listener = await listenLocally(dashboard, [...configured, login.user], options.port);
    terminal.progress(undefined);
    terminal.out(`Dashboard of ${cluster}: http://127.0.0.1:${listener.port}/`);
    terminal.out(`Log in as ${login.user.name} with the password ${login.password}`);
    if (!options.isOperator) terminal.talk('That login is read-only. Pass --operator to allow actions.');
    terminal.talk('Press Ctrl-C to stop.');
    await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
    await listener.close();
  } finally {
    dashboard.stop();
  }
  return 0;
}

/** Other users of this machine can reach localhost too, so every visitor needs a login. */
async function temporaryLogin(
  role: DashboardUser['role'],
  others: readonly DashboardUser[],
): Promise<{ readonly user: DashboardUser; readonly password: string }> {
  const password = randomBytes(12).toString('hex');
  let name = (process.env['SUDO_USER'] ?? userName()).replaceAll(/[^\w.@-]/g, '_');
  const taken = new Set(others.map((user) => user.name));
  while (taken.has(name)) name += '.local';
  return { user: { name, role, password: new Redacted(await newPasswordHash(password)) }, password };
}

function listenLocally(
  dashboard: Dashboard,
  users: readonly DashboardUser[],
  port: number | undefined,
): Promise<Listener> {
  const on = (number: number): Promise<Listener> =>
    listen(dashboard, {
      address: { host: '127.0.0.1', port: number },
      tls: undefined,
      users: () => users,
      hostNames: () => [],
      onLogin: () => undefined,
    });
  return port === undefined ? on(DASHBOARD_PORT).catch(() => on(0)) : on(port);
}

/** While etcd is down, the members at `memberUrls` and the one whose file kornakctl reads still know the others. */
export async function openSource(
  cluster: string,
  session: Session,
  memberUrls: readonly string[],
): Promise<DashboardSource> {
  const { members, etcdError } = await findMembers(cluster, session, memberUrls);
  if (etcdError !== undefined)
    session.terminal.talk(
      members.length > 0
        ? `Warning: ${etcdError}`
        : formatProblem(MONITOR_ERRORS.noMemberFound({ cluster, detail: etcdError })),
    );
  const apiUrls = members.flatMap(({ name, data: { apiUrl } }) =>
    apiUrl === undefined ? [] : [[name, apiUrl] as const],
  );
  return sessionSource(cluster, session, Object.fromEntries(apiUrls));
}

export function sessionSource(
  cluster: string,
  session: Session,
  apiUrls: Readonly<Record<string, string>> = {},
): DashboardSource {
  let last: EtcdReading = { view: undefined, isCurrent: false, journals: () => [] };
  return {
    cluster,
    name: 'kornakctl',
    async read() {
      const reading = await tryRead(cluster, session);
      last =
        'why' in reading
          ? { ...last, isCurrent: false }
          : {
              view: reading.view,
              isCurrent: true,
              journals: () => [reading.events(), reading.audit(), reading.featureEvents?.() ?? []],
              operations: reading.operations,
            };
      return last;
    },
    knownApiUrls: () => apiUrls,
    serverTls: session.serverTls,
    callApi: session.callApi,
    dcs: session.dcs,
    logError: (error) => session.terminal.talk(error instanceof Error ? String(error.stack) : String(error)),
  };
}

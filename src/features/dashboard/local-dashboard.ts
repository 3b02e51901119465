// kornakctl dashboard: the same pages, served on localhost with kornakctl's access to the cluster.
import { randomBytes } from 'node:crypto';
import { withPath } from '../../api/client.ts';
import { DASHBOARD_PORT, DASHBOARD_SETTINGS, type DashboardUser } from '../../config/features/dashboard.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { namedCluster } from '../../ctl/cluster/named-cluster.ts';
import { userName } from '../../ctl/cluster/operator-identity.ts';
import { noSuchCluster } from '../../ctl/cluster/read-cluster.ts';
import { tryRead } from '../../ctl/cluster/try-read.ts';
import { type CtlOptions, loadKornakSection } from '../../ctl/ctl-config.ts';
import type { Session } from '../../ctl/session.ts';
import { Refusal } from '../../system/refusal.ts';
import { Dashboard } from './dashboard.ts';
import { listen, type Listener } from './server/listen.ts';
import { newPasswordHash } from './server/passwords.ts';
import type { DashboardSource, EtcdReading } from './source.ts';

export interface LocalOptions {
  readonly cluster: string | undefined;
  readonly config: CtlOptions;
  readonly port: number | undefined;
  readonly isOperator: boolean;
}

const ASK_MS = 3_000;

export async function serveLocally(options: LocalOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const settings = await loadKornakSection(DASHBOARD_SETTINGS, options.config, process.env);
  const first = await tryRead(cluster, session);
  if ('why' in first) terminal.talk(`Warning: ${first.why}`);
  else if (first.isAbsent === true) throw new Refusal(await noSuchCluster(cluster, session));
  const login = options.isOperator ? await temporaryLogin() : undefined;
  const users = login === undefined ? (settings.users ?? []) : [login.user];
  const apiUrls = 'why' in first && cluster === session.scope ? await failsafeMembers(session) : {};
  const dashboard = new Dashboard(sessionSource(cluster, session, apiUrls));
  try {
    const listener = await listenLocally(dashboard, users, options.port);
    terminal.progress(undefined);
    terminal.out(`Dashboard of ${cluster}: http://127.0.0.1:${listener.port}/`);
    if (login !== undefined) terminal.out(`Log in as ${login.user.name} with the password ${login.password}`);
    else if (users.length === 0) terminal.out('It is read-only. Pass --operator to allow actions.');
    terminal.talk('Press Ctrl-C to stop.');
    await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
    await listener.close();
  } finally {
    dashboard.stop();
  }
  return 0;
}

/** Other users of this machine can reach localhost too, so actions always need a login. */
async function temporaryLogin(): Promise<{ readonly user: DashboardUser; readonly password: string }> {
  const password = randomBytes(12).toString('hex');
  const name = (process.env['SUDO_USER'] ?? userName()).replaceAll(/[^\w.@-]/g, '_');
  return { user: { name, role: 'operator', password: new Redacted(await newPasswordHash(password)) }, password };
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

/** While etcd is down, the member whose file kornakctl reads still knows the others. */
async function failsafeMembers({ ownApiUrl, callApi }: Session): Promise<Readonly<Record<string, string>>> {
  const url = withPath(ownApiUrl ?? '', '/failsafe');
  const reply = url === undefined ? undefined : await callApi({ method: 'GET', url, budgetMs: ASK_MS });
  const members = reply?.kind === 'answered' && reply.status === 200 ? recordFromJson(reply.body) : undefined;
  return Object.fromEntries(Object.entries(members ?? {}).map(([name, apiUrl]) => [name, String(apiUrl)]));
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
          : { view: reading.view, isCurrent: true, journals: () => [reading.events(), reading.audit()] };
      return last;
    },
    knownApiUrls: () => apiUrls,
    callApi: session.callApi,
    dcs: session.dcs,
    logError: (error) => session.terminal.talk(error instanceof Error ? String(error.stack) : String(error)),
  };
}

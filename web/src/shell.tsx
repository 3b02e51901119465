// The frame around every page: navigation, connection state and banners.
import { useEffect, useRef } from 'preact/hooks';
import { ActionDialogProvider } from './actions/dialog.tsx';
import { OperationBanner } from './actions/operation.tsx';
import { Icon } from './components/icon.tsx';
import { Loading, Notice, Status } from './components/status.tsx';
import { ago, clock, sentence } from './format.ts';
import { useHash } from './hash.ts';
import { type Live, useLive } from './live.ts';
import logo from './logo.svg';
import { ActionsPage } from './pages/actions.tsx';
import { BackupsPage } from './pages/backups.tsx';
import { ConfigurationPage } from './pages/configuration.tsx';
import { ConnectPage } from './pages/connect.tsx';
import { EventsPage } from './pages/events.tsx';
import { OverviewPage } from './pages/overview.tsx';
import { PerformancePage } from './pages/performance.tsx';
import { SessionsPage } from './pages/sessions.tsx';
import type { Failure, SessionInfo } from './protocol.ts';
import { toggleTheme, useTheme } from './theme.ts';

const PAGES = [
  { hash: '#/', title: 'Overview', Page: OverviewPage },
  { hash: '#/events', title: 'Events', Page: EventsPage },
  { hash: '#/performance', title: 'Performance', Page: PerformancePage },
  { hash: '#/sessions', title: 'Sessions', Page: SessionsPage },
  { hash: '#/backups', title: 'Backups', Page: BackupsPage },
  { hash: '#/configuration', title: 'Configuration', Page: ConfigurationPage },
  { hash: '#/connect', title: 'Connect', Page: ConnectPage },
  { hash: '#/actions', title: 'Actions', Page: ActionsPage },
] as const;

const HEALTH = { info: 'Checking', ok: 'Healthy', warning: 'Degraded', critical: 'Critical' } as const;
const RECHECK_MS = 3_000;

interface ShellProps {
  readonly session: SessionInfo;
  readonly logoutFailure: Failure | undefined;
  /** Checks whether the session is still valid. */
  readonly onDoubt: () => Promise<void>;
  readonly onLogOut: () => void;
}

function usePage(): (typeof PAGES)[number] {
  const [hash] = useHash();
  return PAGES.find((page) => page.hash === hash) ?? PAGES[0];
}

export function Shell({ session, logoutFailure, onDoubt, onLogOut }: ShellProps) {
  const live = useLive();
  const page = usePage();
  const main = useRef<HTMLElement>(null);
  const { overview, isStale } = live;
  // A hidden tab receives nothing, so its title makes no claim.
  const health = isStale ? undefined : overview && HEALTH[overview.verdict.level];
  useEffect(() => {
    document.title = [health === HEALTH.ok ? undefined : health, page.title, session.cluster, 'Kornak']
      .filter(Boolean)
      .join(' · ');
  }, [health, page, session.cluster]);
  useEffect(() => scrollTo(0, 0), [page, logoutFailure]);
  // A restarted server has forgotten its sessions, so the session is checked during and after every interruption.
  useEffect(() => {
    void onDoubt();
    const timer = isStale && !document.hidden ? setInterval(() => void onDoubt(), RECHECK_MS) : undefined;
    return () => clearInterval(timer);
  }, [isStale, document.hidden, onDoubt]);

  return (
    <ActionDialogProvider live={live} session={session}>
      <header class="top">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <div class="top-row">
          <img src={logo} alt="Kornak" width="26" height="26" />
          <span class="cluster-name">{session.cluster}</span>
          {overview && !isStale && (
            <Status level={overview.verdict.level} isPill>
              {health}
            </Status>
          )}
          <Account live={live} session={session} onLogOut={onLogOut} />
        </div>
        <nav aria-label="Pages">
          {PAGES.map(({ hash, title }) => (
            <a key={hash} href={hash} aria-current={hash === page.hash ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </header>
      <main ref={main} tabIndex={-1}>
        <h1 class="visually-hidden">{page.title}</h1>
        {logoutFailure && (
          <Notice level="critical" title="The logout failed, so this session may still be open.">
            {sentence(logoutFailure.message)} Try again, or delete this site's cookies before you leave the computer.
          </Notice>
        )}
        <Banners live={live} isOverview={page === PAGES[0]} />
        <div class={isStale ? 'page stale' : 'page'}>
          {overview === undefined ? <Loading /> : <page.Page live={live} overview={overview} session={session} />}
        </div>
      </main>
    </ActionDialogProvider>
  );
}

function Account({ live, session, onLogOut }: { readonly live: Live } & Pick<ShellProps, 'session' | 'onLogOut'>) {
  const other = useTheme() === 'dark' ? 'light' : 'dark';
  const servedBy = live.heartbeat?.servedBy;
  return (
    <div class="account">
      {servedBy !== undefined && (
        <span class="wide-only">
          {live.isStale ? 'Reconnecting to' : 'Live from'} {servedBy}
        </span>
      )}
      <span class="wide-only">
        <b>{session.user}</b> {session.role}
      </span>
      <button
        type="button"
        class="icon-button"
        onClick={toggleTheme}
        aria-label={`Use the ${other} theme`}
        title={`Use the ${other} theme`}
      >
        <Icon name={other} />
      </button>
      <button type="button" class="icon-button" onClick={onLogOut} aria-label="Log out" title="Log out">
        <Icon name="exit" />
      </button>
    </div>
  );
}

function Banners({ live, isOverview }: { readonly live: Live; readonly isOverview: boolean }) {
  const { overview, operations = [] } = live;
  if (live.isStale) return live.isResuming ? null : <StaleBanner live={live} />;
  if (overview === undefined) return null;
  const { verdict, etcd } = overview;
  return (
    <>
      {verdict.level === 'critical' && !isOverview && <Notice level="critical" title={verdict.sentence} />}
      {!etcd.isReachable && !isOverview && (
        <Notice level="warning" title="etcd is unreachable.">
          Actions are unavailable.
          {etcd.lastSeenAt !== undefined &&
            ` The configuration and other data from etcd date from ${clock(etcd.lastSeenAt)}.`}
        </Notice>
      )}
      {operations.map((operation) => (
        <OperationBanner key={operation.id} operation={operation} />
      ))}
    </>
  );
}

function StaleBanner({ live: { heartbeat, now, peers = [] } }: { readonly live: Live }) {
  return (
    <div class="stale-banner">
      <Notice level="critical" title={`No connection to ${heartbeat?.servedBy ?? 'the dashboard'}. Reconnecting.`}>
        {heartbeat && (
          <>
            This page is out of date. It shows the cluster at {clock(heartbeat.now)}
            <span aria-hidden="true">, {ago(heartbeat.now, now)}</span>.
          </>
        )}
        {peers.length > 0 && ' Other dashboards:'}
        {peers.map(({ name, url }) => (
          <>
            {' '}
            <a href={url + location.hash}>{name}</a>
          </>
        ))}
      </Notice>
    </div>
  );
}

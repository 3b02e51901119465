import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { get, post } from './api.ts';
import { Login } from './pages/login.tsx';
import type { Failure, SessionInfo } from './protocol.ts';
import { Shell } from './shell.tsx';

/** All tabs share one cookie, so each tells the others of a login or a logout. */
const tabs = new BroadcastChannel(`kornak session ${location.pathname}`);
const tellOtherTabs = tabs.postMessage.bind(tabs, 'changed');

export function App() {
  const [session, setSession] = useState<SessionInfo | 'unknown' | 'none'>('unknown');
  const [logoutFailure, setLogoutFailure] = useState<Failure>();
  const first = useRef<SessionInfo | undefined>(undefined);
  // A document serves one session. Reloading it discards drafts, dialogs and data, wherever they are kept.
  const take = useCallback((next: SessionInfo | undefined): void => {
    first.current ??= next;
    if (first.current?.csrfToken === next?.csrfToken && first.current?.role === next?.role)
      return setSession(next ?? 'none');
    setSession('unknown');
    location.reload();
  }, []);
  // While the server does not answer, an open page keeps showing its last data.
  const check = useCallback(async () => {
    const reply = await get<SessionInfo>('session');
    if (reply.failure === undefined || reply.status === 401 || first.current === undefined) take(reply.value);
  }, [take]);
  useEffect(() => {
    const listener = (): void => void check();
    listener();
    tabs.addEventListener('message', listener);
    return () => tabs.removeEventListener('message', listener);
  }, [check]);

  const logIn = (next: SessionInfo): void => {
    tellOtherTabs();
    take(next);
  };
  const logOut = async (csrfToken: string): Promise<void> => {
    setLogoutFailure(undefined);
    const reply = await post('logout', {}, csrfToken);
    tellOtherTabs();
    // Status 401 means that the session had ended already.
    if (reply.failure === undefined || reply.status === 401) return take(undefined);
    setLogoutFailure(reply.failure);
    await check();
  };
  if (session === 'unknown') return null;
  if (session === 'none') return <Login onLogin={logIn} onFocus={check} />;
  return (
    <Shell
      session={session}
      logoutFailure={logoutFailure}
      onDoubt={check}
      onLogOut={() => void logOut(session.csrfToken)}
    />
  );
}

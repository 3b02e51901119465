import { useCallback, useEffect, useState } from 'preact/hooks';
import { get, post } from './api.ts';
import { Login } from './pages/login.tsx';
import type { SessionInfo } from './protocol.ts';
import { Shell } from './shell.tsx';

export function App() {
  const [session, setSession] = useState<SessionInfo | 'unknown' | 'none'>('unknown');
  // While the server does not answer, an open page keeps showing its last data.
  const check = useCallback(async () => {
    const reply = await get<SessionInfo>('session');
    setSession((before) => {
      if (reply.failure === undefined) return reply.value;
      return reply.status === 401 || before === 'unknown' ? 'none' : before;
    });
  }, []);
  useEffect(() => void check(), [check]);

  if (session === 'unknown') return null;
  if (session === 'none') return <Login onLogin={setSession} onFocus={check} />;
  const logOut = (): void => void post('logout', {}, session.csrfToken).then(check);
  return <Shell session={session} onDoubt={check} onLogOut={logOut} />;
}

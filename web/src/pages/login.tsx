import { useEffect, useState } from 'preact/hooks';
import { post } from '../api.ts';
import { FailureNotice } from '../components/status.tsx';
import logo from '../logo.svg';
import type { Failure, SessionInfo } from '../protocol.ts';

interface LoginProps {
  readonly onLogin: (session: SessionInfo) => void;
  /** The user may have logged in from another tab. */
  readonly onFocus: () => Promise<void>;
}

export function Login({ onLogin, onFocus }: LoginProps) {
  const [failure, setFailure] = useState<Failure>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    document.title = 'Log in · Kornak';
    const listener = (): void => void onFocus();
    addEventListener('focus', listener);
    return () => removeEventListener('focus', listener);
  }, [onFocus]);

  const submit = async (form: HTMLFormElement): Promise<void> => {
    setBusy(true);
    const reply = await post<SessionInfo>('login', Object.fromEntries(new FormData(form)));
    setBusy(false);
    setFailure(reply.failure);
    if (reply.value !== undefined) onLogin(reply.value);
  };
  return (
    <main class="login">
      <form
        class="card stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy) void submit(event.currentTarget);
        }}
      >
        <img src={logo} alt="" width="40" height="40" />
        <div>
          <h1>Log in to Kornak</h1>
          <p class="muted">{location.host}</p>
        </div>
        {failure && <FailureNotice failure={failure} />}
        <label>
          User name
          <input name="user" autocomplete="username" autocapitalize="none" spellcheck={false} required autofocus />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="button primary" aria-busy={isBusy}>
          Log in
        </button>
      </form>
    </main>
  );
}

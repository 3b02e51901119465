import { useEffect, useState } from 'preact/hooks';
import type { Overview, SessionInfo } from './protocol.ts';
import { follow, SILENCE_MS, type Update } from './stream.ts';

export interface Live extends Update {
  /** The server's clock, which the times in the data refer to. */
  readonly now: number;
  /** The stream is silent, so everything shown may be out of date. */
  readonly isStale: boolean;
  /** The tab has just become visible, and the stream is still being opened. */
  readonly isResuming: boolean;
}

/** What every page receives. */
export interface PageProps {
  readonly live: Live;
  readonly overview: Overview;
  readonly session: SessionInfo;
}

const RESUME_MS = 1_500;

/** The latest value of each topic, while the tab is visible. */
export function useLive(): Live {
  const [state, setState] = useState<{ readonly topics: Update; readonly heardAt: number }>({
    topics: {},
    heardAt: Date.now(),
  });
  const [shownAt, setShownAt] = useState(0);
  const [, setTick] = useState(0);
  useEffect(() => {
    let following = new AbortController();
    const onUpdate = (update: Update): void =>
      setState(({ topics, heardAt }) => ({
        topics: { ...topics, ...update },
        heardAt: update.heartbeat ? Date.now() : heardAt,
      }));
    const onVisibility = (): void => {
      following.abort();
      following = new AbortController();
      if (!document.hidden) follow(onUpdate, following.signal);
      setShownAt(Date.now());
    };
    onVisibility();
    document.addEventListener('visibilitychange', onVisibility);
    const timer = setInterval(() => setTick(Date.now()), 1_000);
    return () => {
      following.abort();
      clearInterval(timer);
      document.removeEventListener('visibilitychange', onVisibility);
    };
  }, []);
  const { topics, heardAt } = state;
  const silentMs = Date.now() - heardAt;
  return {
    ...topics,
    now: (topics.heartbeat?.now ?? heardAt) + silentMs,
    isStale: silentMs > SILENCE_MS,
    isResuming: Date.now() - shownAt < RESUME_MS,
  };
}

import { useEffect, useState } from 'preact/hooks';

type Theme = 'light' | 'dark';

const KEY = 'kornak-theme';
const CHANGED = 'kornak-theme-changed';
const system = matchMedia('(prefers-color-scheme: dark)');
let chosen = stored();

/** Storage throws if the user has blocked it. The choice then lasts for this page only. */
function stored(theme?: Theme): string | null {
  try {
    if (theme !== undefined) localStorage.setItem(KEY, theme);
    return localStorage.getItem(KEY);
  } catch {
    return theme ?? null;
  }
}

function current(): Theme {
  return (chosen === null ? system.matches : chosen === 'dark') ? 'dark' : 'light';
}

function apply(): void {
  document.documentElement.dataset.theme = current();
  dispatchEvent(new Event(CHANGED));
}

apply();
system.addEventListener('change', apply);

export function toggleTheme(): void {
  chosen = stored(current() === 'dark' ? 'light' : 'dark');
  apply();
}

/** The system's theme, until the user chooses one. */
export function useTheme(): Theme {
  const [theme, setTheme] = useState(current);
  useEffect(() => {
    const update = (): void => setTheme(current());
    addEventListener(CHANGED, update);
    return () => removeEventListener(CHANGED, update);
  }, []);
  return theme;
}

import { useEffect, useState } from 'preact/hooks';

/** The page in the address, and its parameters, as in `#/performance?last=900000`. */
export function useHash(): readonly [page: string, parameters: URLSearchParams] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = (): void => setHash(location.hash);
    addEventListener('hashchange', update);
    update();
    return () => removeEventListener('hashchange', update);
  }, []);
  const [page = '', query] = hash.split('?');
  return [page, new URLSearchParams(query)];
}

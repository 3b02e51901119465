// Calls to the dashboard's server.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Failure } from './protocol.ts';

/** Status 0 means that the server did not answer. */
export type Reply<Value> =
  | { readonly value: Value; readonly failure?: undefined }
  | { readonly value?: undefined; readonly failure: Failure; readonly status: number };

const READ_MS = 20_000;
/** A member may take two minutes to validate a configuration. */
const WRITE_MS = 150_000;

export function get<Value>(path: string): Promise<Reply<Value>> {
  return call(path, { signal: AbortSignal.timeout(READ_MS) }, 'it may be down, or the network may be interrupted');
}

export function post<Value>(path: string, body: unknown, csrfToken = ''): Promise<Reply<Value>> {
  const headers = { 'Content-Type': 'application/json', 'X-CSRF-Token': csrfToken };
  const request = { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(WRITE_MS) };
  return call(path, request, 'the request may have arrived; check its effect before you repeat it');
}

async function call<Value>(path: string, request: RequestInit, hint: string): Promise<Reply<Value>> {
  try {
    const response = await fetch(`api/${path}`, request);
    const body: unknown = await response.json();
    return response.ok ? { value: body as Value } : { failure: body as Failure, status: response.status };
  } catch {
    return { failure: { message: "the dashboard's server does not answer", hint }, status: 0 };
  }
}

export interface Fetched<Value> {
  /** After a failed refresh, the previous value. */
  readonly value?: Value | undefined;
  readonly failure?: Failure | undefined;
}

/** Fetches `path`, and again whenever `version` changes. */
export function useFetched<Value>(path: string, version: unknown): Fetched<Value> {
  const [state, setState] = useState<Fetched<Value> & { readonly path: string }>({ path });
  const wanted = useRef(path);
  wanted.current = path;
  useEffect(() => {
    void get<Value>(path).then(({ value, failure }) =>
      setState((before) => {
        if (wanted.current !== path) return before;
        return { path, failure, value: value ?? (before.path === path ? before.value : undefined) };
      }),
    );
  }, [path, version]);
  return state.path === path ? state : {};
}

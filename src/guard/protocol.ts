// The protocol between the agent and the guard: one JSON object per line, and each reply has the id of its request. The types
// duplicate ports/guard.ts, so that no change outside this folder can affect the guard.

/** Exit code of a guard that finds another guard running for its data directory (EX_TEMPFAIL). */
export const ALREADY_RUNNING_EXIT_CODE = 75;

export interface WatchedPostmaster {
  readonly pid: number;
  readonly startTicks: number;
}

export interface Order {
  readonly postmaster: WatchedPostmaster | undefined;
  readonly term: number;
  readonly leaseId: string;
  readonly deadlineMs: number;
}

export type WatchState =
  | { readonly kind: 'armed'; readonly order: Order }
  | { readonly kind: 'disarmed' }
  | { readonly kind: 'fired'; readonly term: number; readonly left: number };

/** `exit` is answered only if it is refused. */
export type Request = { readonly id: number } & (
  | { readonly op: 'arm'; readonly order: Order }
  | { readonly op: 'disarm' | 'state' | 'exit' }
);

/** `refused` is the reason why the request changed nothing. The state is always included. */
export interface Reply {
  readonly id: number;
  readonly dataDir: string;
  readonly state: WatchState;
  readonly refused?: string;
}

/** Longest line either side accepts. */
export const lineBytesMax = 4096;

type Fields = Readonly<Record<string, unknown>>;

function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
}

function parse(line: string): Fields | undefined {
  try {
    return fieldsOf(JSON.parse(line));
  } catch {
    return undefined;
  }
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function postmasterFrom(value: unknown): WatchedPostmaster | undefined {
  const { pid, startTicks } = fieldsOf(value) ?? {};
  // Pid 0 means a process group and pid 1 is init; neither can be a postmaster.
  return isCount(pid) && pid >= 2 && isCount(startTicks) ? { pid, startTicks } : undefined;
}

function orderFrom(value: unknown): Order | undefined {
  const fields = fieldsOf(value);
  if (fields === undefined) return undefined;
  const { reign: term, leaseId, deadlineMs, postmaster } = fields;
  if (!isCount(term) || typeof leaseId !== 'string') return undefined;
  if (typeof deadlineMs !== 'number' || !Number.isFinite(deadlineMs)) return undefined;
  if (postmaster === undefined || postmaster === null) return { postmaster: undefined, term, leaseId, deadlineMs };
  const watched = postmasterFrom(postmaster);
  return watched && { postmaster: watched, term, leaseId, deadlineMs };
}

/** On the wire a term is called `reign`. A guard of an older version keeps running when its agent is upgraded. */
function wireForm(_key: string, value: unknown): unknown {
  const fields = fieldsOf(value);
  if (fields?.['term'] === undefined) return value;
  const { term, ...rest } = fields;
  return { ...rest, reign: term };
}

export function encodeMessage(message: Request | Reply): string {
  return JSON.stringify(message, wireForm);
}

export function requestFrom(line: string): Request | undefined {
  const fields = parse(line);
  if (fields === undefined || !isCount(fields['id'])) return undefined;
  const { id, op } = fields;
  if (op === 'disarm' || op === 'state' || op === 'exit') return { id, op };
  const order = op === 'arm' ? orderFrom(fields['order']) : undefined;
  return order === undefined ? undefined : { id, op: 'arm', order };
}

function stateFrom(value: unknown): WatchState | undefined {
  const fields = fieldsOf(value);
  if (fields?.['kind'] === 'disarmed') return { kind: 'disarmed' };
  if (fields?.['kind'] === 'fired' && isCount(fields['reign']) && isCount(fields['left'])) {
    return { kind: 'fired', term: fields['reign'], left: fields['left'] };
  }
  const order = fields?.['kind'] === 'armed' ? orderFrom(fields['order']) : undefined;
  return order === undefined ? undefined : { kind: 'armed', order };
}

export function replyFrom(line: string): Reply | undefined {
  const fields = parse(line);
  const state = stateFrom(fields?.['state']);
  if (fields === undefined || state === undefined || !isCount(fields['id'])) return undefined;
  const { id, dataDir, refused } = fields;
  if (typeof dataDir !== 'string') return undefined;
  return { id, dataDir, state, ...(typeof refused === 'string' && { refused }) };
}

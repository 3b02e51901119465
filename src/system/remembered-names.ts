// A DNS cache. Lease renewals and failsafe requests time out sooner than a lookup on an unreachable name server (ADR 28).
import dns, { type LookupAddress, type LookupAllOptions } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';

/** A healthy name server responds within this time. */
const LOOKUP_WAIT_MS = 100;
const LOOKUP_LATE_MS = 1_500;
/** A name that is no longer looked up has no current failure. */
const FAILURE_KEPT_MS = 90_000;
const NAMES_MAX = 256;
/** The health probe connects to localhost every two seconds, and that name does not move. */
const LOCALHOST_FRESH_MS = 60_000;

type Resolve = (host: string, options: LookupAllOptions) => Promise<LookupAddress[]>;

export interface LookupFailure {
  readonly host: string;
  readonly why: string;
  /** Connections use the address from an earlier lookup. */
  readonly isRemembered: boolean;
}

interface Name {
  readonly host: string;
  /** Why the last lookup has given no address. */
  failure?: string | undefined;
  askedMs: number;
  last?: LookupAddress[] | undefined;
  /** The result of the running lookup, shared by all callers. */
  answer?: Promise<LookupAddress[]> | undefined;
}

/** Runs one lookup per name at a time. Uses the last result if a lookup is slow or fails, unless the name no longer exists. */
class RememberedNames {
  readonly #resolve: Resolve;
  readonly #names = new Map<string, Name>();

  constructor(resolve: Resolve) {
    this.#resolve = resolve;
  }

  addresses(host: string, options: LookupAllOptions): Promise<LookupAddress[]> {
    const key = `${host} ${options.family ?? 0} ${options.hints ?? 0}`;
    if (this.#names.size >= NAMES_MAX && !this.#names.has(key)) this.#names.clear();
    const name = this.#names.get(key) ?? { host, askedMs: 0 };
    this.#names.set(key, name);
    if (host === 'localhost' && name.last !== undefined && performance.now() - name.askedMs < LOCALHOST_FRESH_MS)
      return Promise.resolve(name.last);
    name.askedMs = performance.now();
    name.answer ??= answerOf(name, this.#resolve(host, options));
    return name.answer;
  }

  failureOf(host: string): LookupFailure | undefined {
    const [latest] = [...this.#names.values()]
      .filter((it) => it.host === host)
      .toSorted((a, b) => b.askedMs - a.askedMs);
    if (latest?.failure === undefined || performance.now() - latest.askedMs > FAILURE_KEPT_MS) return undefined;
    return { host, why: latest.failure, isRemembered: latest.last !== undefined };
  }
}

let installed: RememberedNames | undefined;

/** Why this process has recently failed to resolve a name. It starts no lookup. */
export function lookupFailure(host: string): LookupFailure | undefined {
  return installed?.failureOf(host);
}

function answerOf(name: Name, lookup: Promise<LookupAddress[]>): Promise<LookupAddress[]> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => name.last !== undefined && resolve(name.last), LOOKUP_WAIT_MS);
    const late = setTimeout(() => (name.failure = 'no answer from the name server'), LOOKUP_LATE_MS);
    const onFound = (found: LookupAddress[]): void => {
      name.failure = undefined;
      name.last = found;
      resolve(found);
    };
    const onFailure = (error: NodeJS.ErrnoException): void => {
      name.failure = error.code ?? error.message;
      if (error.code === 'ENOTFOUND') name.last = undefined;
      if (name.last === undefined) reject(error);
      else resolve(name.last);
    };
    void lookup.then(onFound, onFailure).finally(() => {
      clearTimeout(timer);
      clearTimeout(late);
      name.answer = undefined;
    });
  });
}

/** Replaces `dns.lookup` for every socket in this process, including those of libraries. Node.js has no other global hook. */
export function rememberNames(resolve: Resolve = dns.promises.lookup): void {
  const names = new RememberedNames(resolve);
  installed = names;
  const lookup: LookupFunction = (host, options, done) => {
    const deliver = (found: LookupAddress[]): void =>
      options.all === true ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family);
    // Call back outside the promise, so that an exception in a listener is not treated as a failed lookup.
    names.addresses(host, { ...options, all: true }).then(
      (found) => process.nextTick(deliver, found),
      (error: unknown) => process.nextTick(done, error),
    );
  };
  const plain = dns.lookup;
  const either = (...args: Parameters<LookupFunction>): void =>
    typeof args[1] === 'object' && isIP(args[0]) === 0 ? lookup(...args) : void Reflect.apply(plain, dns, args);
  Object.assign(dns, { lookup: either });
}

// Renewals and failsafe calls open connections with less time than a name server that is away takes (ADR 28).
import dns, { type LookupAddress, type LookupAllOptions } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';

/** A name service that is well has answered by then. */
const PATIENCE_MS = 100;
const NAMES_MAX = 256;

type Resolve = (host: string, options: LookupAllOptions) => Promise<LookupAddress[]>;

interface Name {
  last?: LookupAddress[] | undefined;
  /** What the lookup under way comes to for those who ask. */
  answer?: Promise<LookupAddress[]> | undefined;
}

/** One lookup per name at a time. What was last said holds where it is late or fails, but not where the name is said to be gone. */
class RememberedNames {
  readonly #resolve: Resolve;
  readonly #names = new Map<string, Name>();

  constructor(resolve: Resolve) {
    this.#resolve = resolve;
  }

  addresses(host: string, options: LookupAllOptions): Promise<LookupAddress[]> {
    const key = `${host} ${options.family ?? 0} ${options.hints ?? 0}`;
    if (this.#names.size >= NAMES_MAX && !this.#names.has(key)) this.#names.clear();
    const name = this.#names.get(key) ?? {};
    this.#names.set(key, name);
    name.answer ??= answerOf(name, this.#resolve(host, options));
    return name.answer;
  }
}

function answerOf(name: Name, lookup: Promise<LookupAddress[]>): Promise<LookupAddress[]> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => name.last !== undefined && resolve(name.last), PATIENCE_MS);
    const onFailure = (error: NodeJS.ErrnoException): void => {
      if (error.code === 'ENOTFOUND') name.last = undefined;
      if (name.last === undefined) reject(error);
      else resolve(name.last);
    };
    void lookup
      .then((found) => resolve((name.last = found)), onFailure)
      .finally(() => {
        clearTimeout(timer);
        name.answer = undefined;
      });
  });
}

/** From now on every socket of this process asks there, those of libraries too: Node.js has no other place to say so. */
export function rememberNames(resolve: Resolve = dns.promises.lookup): void {
  const names = new RememberedNames(resolve);
  const lookup: LookupFunction = (host, options, done) => {
    const tell = (found: LookupAddress[]): void =>
      options.all === true ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family);
    // Outside of the promise: what a listener throws is no failure of the lookup.
    names.addresses(host, { ...options, all: true }).then(
      (found) => process.nextTick(tell, found),
      (error: unknown) => process.nextTick(done, error),
    );
  };
  const plain = dns.lookup;
  const either = (...args: Parameters<LookupFunction>): void =>
    typeof args[1] === 'object' && isIP(args[0]) === 0 ? lookup(...args) : void Reflect.apply(plain, dns, args);
  Object.assign(dns, { lookup: either });
}

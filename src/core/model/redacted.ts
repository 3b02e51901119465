const SHOWN = '***';

/** Hides a secret from string conversion, JSON, logs and object dumps. `reveal` is the only way to read it, and is easy to search for. */
export class Redacted<T> {
  readonly #secret: T;

  constructor(secret: T) {
    this.#secret = secret;
  }

  reveal(): T {
    return this.#secret;
  }

  toString(): string {
    return SHOWN;
  }

  toJSON(): string {
    return SHOWN;
  }

  /** What Node's own inspection calls. The symbol is registered globally, so no import is needed for it. */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return SHOWN;
  }
}

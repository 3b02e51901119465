// Holds the authentication token that all endpoints of a cluster accept, and removes secrets from texts.

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

export class Login {
  /** Replaced on reload. The current token is used for as long as etcd accepts it. */
  credentials: Credentials | undefined;
  #token: string | undefined;
  /** etcd reported that authentication is disabled. */
  #isOff = false;

  constructor(credentials: Credentials | undefined) {
    this.credentials = credentials;
  }

  get token(): string | undefined {
    return this.#token;
  }

  /** Requests carry no login, because there is none or etcd has no authentication. */
  get isAnonymous(): boolean {
    return this.credentials === undefined || this.#isOff;
  }

  /** The credentials, if a login is needed now. */
  due(): Credentials | undefined {
    return this.#token === undefined && !this.#isOff ? this.credentials : undefined;
  }

  remember(token: string): void {
    this.#token = token;
  }

  rememberOff(): void {
    this.#isOff = true;
  }

  /** Drops this token, but not a newer one that another call has fetched meanwhile. */
  forget(token: string | undefined): void {
    this.#isOff = false;
    if (this.#token === token) this.#token = undefined;
  }

  /** Shortens an external text to one line, and masks any secret that it echoes. */
  withoutSecrets(text: string): string {
    let safe = text;
    for (const secret of [this.#token, this.credentials?.password]) {
      if (secret !== undefined && secret !== '') safe = safe.replaceAll(secret, '***');
    }
    return safe.replace(/[^\x20-\x7e]+/g, ' ').slice(0, 200);
  }
}

declare module 'pgpass' {
  /** Looks up a password in PGPASSFILE or ~/.pgpass. */
  function pgpass(
    connection: Readonly<Record<'host' | 'port' | 'database' | 'user', string | number | undefined>>,
    done: (password: string | undefined) => void,
  ): void;
  export = pgpass;
}

/** What `setup replace-secrets` replaces, in order. The last two concern the applications. */
export const SECRET_KINDS = ['restapi', 'postgresql', 'pgbouncer', 'dashboard', 'ca', 'users'] as const;

export type SecretKind = (typeof SECRET_KINDS)[number];

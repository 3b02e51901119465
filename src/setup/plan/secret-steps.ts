// The steps that only `setup replace-secrets` has. The passwords are not part of them.

export type SecretAction =
  | { readonly kind: 'checkApiPasswords' }
  | { readonly kind: 'rotateAgentPasswords' }
  | { readonly kind: 'changePoolerPassword' }
  | { readonly kind: 'changeUserPasswords' };

export const SECRET_TITLES = {
  checkApiPasswords: () => 'check which REST API passwords it sends and accepts',
  rotateAgentPasswords: () => 'change the superuser, replication and rewind passwords on all nodes',
  changePoolerPassword: () => "change PgBouncer's password on all hosts, while pooled clients wait",
  changeUserPasswords: () => "change the users' passwords",
};

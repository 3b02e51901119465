import type { Unanswered } from '../ports/store.ts';

/** etcd reports these with the general gRPC code InvalidArgument, so only its fixed error strings identify them. */
const LOGIN_ERRORS = /authentication failed|invalid user ID or password|user name is empty/i;

/** Whether etcd rejected the credentials, or requires credentials that are not configured. */
export function isLoginRefusal({ why }: Unanswered): boolean {
  return LOGIN_ERRORS.test(why);
}

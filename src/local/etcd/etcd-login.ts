// Closes a local etcd to everyone but its root user.
import type { EtcdMember } from './etcd-member.ts';

export const ETCD_USER = 'root';

/** False also while authentication is off. */
async function acceptsLogin(member: EtcdMember, password: string): Promise<boolean> {
  return (await member.request('auth/authenticate', { name: ETCD_USER, password })) !== undefined;
}

/** Returns whether the login now works. etcd refuses the steps that an earlier, interrupted call has done. */
export async function requireLogin(member: EtcdMember, password: string): Promise<boolean> {
  if (await acceptsLogin(member, password)) return true;
  await member.request('auth/user/add', { name: ETCD_USER, password });
  await member.request('auth/role/add', { name: 'root' });
  await member.request('auth/user/grant', { user: ETCD_USER, role: 'root' });
  await member.request('auth/enable', {});
  return acceptsLogin(member, password);
}

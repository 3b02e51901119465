// The path prefix of the gateway for each etcd version.
import { recordFromJson } from '../core/layout/fields.ts';

export type PrefixFound =
  | { readonly kind: 'ok'; readonly prefix: string }
  | { readonly kind: 'tooOld'; readonly why: string };

/** `versionBody` is the response to GET /version. A response without a version is treated as a recent etcd. */
export function gatewayPrefix(versionBody: string): PrefixFound {
  const cluster = recordFromJson(versionBody)?.['etcdcluster'];
  const parts = typeof cluster === 'string' ? /^(\d+)\.(\d+)/.exec(cluster) : null;
  const major = Number(parts?.[1]);
  const minor = Number(parts?.[2]);
  if (parts === null || major > 3 || (major === 3 && minor >= 4)) return { kind: 'ok', prefix: '/v3' };
  if (major < 3)
    return { kind: 'tooOld', why: `the etcd cluster has version ${major}.${minor}; at least 3.1 is required` };
  // A cluster that is still forming reports 3.0. Its members agree on their version within seconds.
  if (minor === 0) return { kind: 'tooOld', why: 'the etcd cluster has version 3.0 or is still starting' };
  return { kind: 'ok', prefix: minor === 3 ? '/v3beta' : '/v3alpha' };
}

// /etc/kornak/setup.json: what setup owns on a host, and what it knew about the cluster.
import { z } from 'zod';
import { recordFromJson } from '../../core/layout/fields.ts';
import { type Host, isSameHost, ROLES } from '../cluster-file/cluster-spec.ts';

export const RECORDED_HOSTS = z.array(
  z.object({ name: z.string(), address: z.string(), roles: z.array(z.enum(ROLES)), sshHost: z.string().optional() }),
);

const MANIFEST = z.object({
  version: z.literal(1),
  cluster: z.string(),
  host: z.string(),
  /** What setup cannot change in an existing cluster, by its key in the cluster file. Only an upgrade changes the version. */
  fixed: z.object({
    'postgresql.version': z.number(),
    'postgresql.port': z.number(),
    'postgresql.data_dir': z.string(),
    'etcd.existing': z.boolean(),
  }),
  /** Includes hosts that are being added or removed. */
  hosts: RECORDED_HOSTS,
  /** The paths in /config that the cluster file sets. */
  dynamicKeys: z.array(z.array(z.string())),
  files: z.array(z.string()),
});

export type Manifest = z.infer<typeof MANIFEST>;
export type FixedSettings = Manifest['fixed'];

/** Undefined if the text is damaged or has another version. */
export function parseManifest(text: string): Manifest | undefined {
  return MANIFEST.safeParse(recordFromJson(text)).data;
}

export function recordedHosts(hosts: readonly Host[]): z.infer<typeof RECORDED_HOSTS> {
  return hosts.map(({ name, address, roles, sshHost }) => ({ name, address, roles: [...roles], sshHost }));
}

/** Each host once, with the roles of all its entries. The first entry supplies the rest. */
export function mergeHosts(hosts: readonly Host[]): readonly Host[] {
  return hosts
    .filter((host, index) => hosts.findIndex((other) => isSameHost(host, other)) === index)
    .map((host) => {
      const entries = hosts.filter((other) => isSameHost(host, other));
      return { ...host, roles: ROLES.filter((role) => entries.some(({ roles }) => roles.includes(role))) };
    });
}

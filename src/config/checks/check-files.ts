import { access, constants } from 'node:fs/promises';
import type { LocalConfig } from '../local-config.ts';
import { errorCode, type Observed } from './observed.ts';

/** Files and directories that the agent itself reads or writes into. */
export async function checkFiles({ restapi, etcd, ctl, log, postgresql }: LocalConfig): Promise<readonly Observed[]> {
  const ofRoles = (['superuser', 'replication', 'rewind'] as const).flatMap((role) =>
    ['sslcert', 'sslkey', 'sslrootcert'].map(
      (key) => [`postgresql.authentication.${role}.${key}`, postgresql[role]?.options[key]] as const,
    ),
  );
  const files: readonly (readonly [string, string | undefined])[] = [
    ['restapi.certfile', restapi.tls?.certFile],
    ['restapi.keyfile', restapi.tls?.keyFile],
    ['restapi.cafile', restapi.tls?.caFile],
    ['ctl.certfile', ctl.certFile],
    ['ctl.keyfile', ctl.keyFile],
    ['etcd3.cacert', etcd.caFile],
    ['etcd3.cert', etcd.certFile],
    ['etcd3.key', etcd.keyFile],
    ['log.dir', log.dir],
    // Files inside the data directory may not exist until it is cloned.
    ...ofRoles.filter(([, file]) => file?.startsWith('/') === true && !file.startsWith(`${postgresql.dataDir}/`)),
  ];
  const checked = files.map(async ([key, file]) => {
    if (file === undefined) return [];
    const code = await access(file, constants.R_OK).then(() => undefined, errorCode);
    const at = { path: key.split('.'), value: file, kind: 'unusablePath' } as const;
    if (code === undefined) return [];
    if (code === 'ENOENT')
      return [
        { ...at, reason: `there is no such ${key === 'log.dir' ? 'directory' : 'file'}`, severity: 'error' as const },
      ];
    return [{ ...at, reason: `cannot be read by this user (${code})`, severity: 'unreachable' as const }];
  });
  return (await Promise.all(checked)).flat();
}

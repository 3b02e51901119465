// How a member's file verifies PostgreSQL's certificate. The settings that kornakctl prints for clients and proxies do the same.
import { resolve } from 'node:path';
import { type ConfigDocument, mapAt } from '../config/sources/config-document.ts';

export interface ServerTls {
  readonly caFile: string;
  readonly mode: 'verify-ca' | 'verify-full';
}

/** The replication role comes first, because it always connects over the network. */
const ROLES = ['replication', 'rewind', 'superuser'];

/** Undefined if no role has a CA file. As in libpq, such a file verifies the server also with `prefer` and `require`. */
export function serverTlsOf(document: ConfigDocument): ServerTls | undefined {
  const { data_dir: dataDir } = mapAt(document, ['postgresql']);
  for (const role of ROLES) {
    const { sslrootcert: path, sslmode } = mapAt(document, ['postgresql', 'authentication', role]);
    if (typeof path !== 'string' || path === '' || path === 'system' || sslmode === 'disable' || sslmode === 'allow')
      continue;
    const caFile = resolve(typeof dataDir === 'string' ? dataDir : '', path);
    return { caFile, mode: sslmode === 'verify-full' ? sslmode : 'verify-ca' };
  }
  return undefined;
}

/** A member's certificate is not known to name a proxy, so only its issuer can be checked through one. */
export function modeOf({ mode }: ServerTls, isDirect: boolean): ServerTls['mode'] {
  return isDirect ? mode : 'verify-ca';
}

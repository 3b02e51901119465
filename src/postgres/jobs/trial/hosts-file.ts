// The scratch server's pg_hosts.conf.
import { resolve } from 'node:path';
import { withHostsFields } from '../../../core/settings/hosts-line.ts';

/** With ssl_sni, the lines of pg_hosts.conf take the place of these settings. */
export const REPLACED_BY_HOSTS: readonly string[] = ['ssl_cert_file', 'ssl_key_file', 'ssl_ca_file'];

/** Relative paths refer to the real data directory, and the scratch server has another. */
export function withAbsolutePaths(line: string, dataDir: string): string {
  return withHostsFields(line, (text, field) => {
    const path = text.replaceAll('"', '');
    const isFile = field === 'certificate' || field === 'key' || field === 'ca';
    return isFile && path !== '' ? `"${resolve(dataDir, path)}"` : text;
  });
}

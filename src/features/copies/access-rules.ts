// Who may connect to a restored copy.
import { dirname, join } from 'node:path';
import { configDirOf } from '../../postgres/access/base/options.ts';
import { exists, writeFileIfChanged } from '../../system/write-file.ts';
import { configuredParameter, type Instance, readAsPostgres } from './instance.ts';

/** The socket admits only the PostgreSQL account, which can read the copy's files anyway. */
export const OWN_SOCKET_RULE = 'local all all trust\n';

const INCLUDE_SINCE = 16;

/** The settings with which the member's pg_hba.conf decides on TCP connections. If it has none, they are all refused. */
export async function memberAccessRules(local: Instance): Promise<Readonly<Record<string, string>>> {
  const { context, member, binaries } = local;
  const fileOf = (setting: string, name: string): string =>
    configuredParameter(local, setting) || join(configDirOf(member.config().postgresql), name);
  const hba = fileOf('hba_file', 'pg_hba.conf');
  const ident = fileOf('ident_file', 'pg_ident.conf');
  const rules =
    binaries.majorVersion >= INCLUDE_SINCE
      ? `include_if_exists ${quoted(hba)}\n`
      : withAbsoluteLists((await readAsPostgres(local, hba)) ?? '', dirname(hba));
  const path = join(context.dir, 'inspect-hba.conf');
  await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, OWN_SOCKET_RULE + rules);
  return { hba_file: path, ...((await exists(ident)) && { ident_file: ident }) };
}

/** `@NAME` names a list of users or databases, relative to the file that it is in. Quoted text is left as it is. */
function withAbsoluteLists(rules: string, dir: string): string {
  return rules.replaceAll(/"[^"\n]*"|(?<=[\s,])@(?!"?\/)/g, (match) => (match === '@' ? `@${quoted(dir)}/` : match));
}

function quoted(path: string): string {
  return `"${path.replaceAll('"', '""')}"`;
}

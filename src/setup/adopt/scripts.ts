// The scripts that move a running server from its old service to Kornak. Each can be cut short at any line, and run again.
import { dirname } from 'node:path';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { RECOVERY_MARK } from '../../postgres/conf/postgresql-conf.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { disableStockScript, startScript, writeScript } from '../apply/host-actions.ts';
import { sha256 } from '../observe/host-facts.ts';
import { stockClusterUnit } from '../observe/stock-services.ts';
import { SERVICES } from '../remote/services.ts';
import { printText } from '../remote/shell.ts';
import { binDir, PATHS, UNIT_DIR, UNITS } from '../render/layout.ts';
import { publicFile } from '../render/managed-file.ts';
import { handedOverMark, ICU_VERSION, KEPT, type Needs, type OldNode } from '../plan/adopt-steps.ts';

export interface Target {
  readonly dataDir: string;
  readonly stateDir: string;
  readonly version: number;
  readonly port: number;
  readonly systemId: string;
}

const INTERIM_MARK = '# The settings from before the adoption.';
/** Both agents keep the dynamic configuration in this file, and use it if etcd has none. */
export const DYNAMIC_FILE = 'patroni.dynamic.json';

const SETTINGS_SQL = String.raw`SELECT format('%s = ''%s''', name, replace(replace(replace(setting, E'\\', E'\\\\'), '''', ''''''), E'\n', E'\\n'))
  FROM pg_file_settings WHERE setting IS NOT NULL ORDER BY seqno`;

/**
 * postgres chooses where its files are, and can make any of them a link. So `pg` reads and changes them with its rights, never with
 * root's. `put` replaces a file atomically with its input, and keeps a copy of the first version.
 */
const FILE_FUNCTIONS = `pg() { runuser -u postgres -- "$@"; }
keep() { [ ! -e "$1" ] || [ -e "$1${KEPT}" ] || pg sh -ec 'cp -pL --remove-destination "$0" "$0.new"; sync "$0.new"; mv -T "$0.new" "$0${KEPT}"' "$1"; }
put() { keep "$1"; pg sh -ec 'umask 077; rm -f "$0.new"; cat > "$0.new"; chmod "$1" "$0.new"; sync "$0.new"; mv -fT "$0.new" "$0"' "$1" "$mode"; }`;

function orFail(test: string, message: string): string {
  return `${test} || { echo ${shellQuote(message)} >&2; exit 1; }`;
}

function systemIdIn(dataDir: string): string {
  return `"$(od -An -tu8 -N8 ${dataDir}/global/pg_control | xargs)"`;
}

/** With its output in a file, a script finishes even if the connection is lost. */
export function detached(script: string): string {
  return `log=$(mktemp); trap '' HUP
    (\n${script}\n) >"$log" 2>&1 &
    wait $! || { cat "$log" >&2; rm "$log"; exit 1; }
    rm "$log"`;
}

/** Debian's tools know a cluster by its postgresql.conf. Without it, neither pg_dropcluster nor a purge can delete the data. */
function unregisterScript(cluster: string): string {
  const file = shellQuote(`/etc/postgresql/${cluster}/postgresql.conf`);
  return `${FILE_FUNCTIONS}\nkeep ${file}; pg rm -f ${file}\n${SERVICES.rereadUnits}`;
}

/** On a new node, the package's empty cluster is where the clone must go. */
export function moveStockScript({ dataDir, version }: Target): string {
  return [
    `[ -e /etc/postgresql/${version}/main/postgresql.conf ] || exit 0`,
    orFail(`[ ! -e ${PATHS.adoption} ] && [ ! -e ${dataDir}/${DYNAMIC_FILE} ]`, "it holds a member's data"),
    disableStockScript(stockClusterUnit(version)),
    unregisterScript(`${version}/main`),
    `pg mv -T ${dataDir} ${dataDir}${KEPT}`,
  ].join('\n');
}

export function needsScript({ icu, files, directories, emptyDirectories }: Needs, version: number): string {
  const asPostgres = (...args: readonly string[]): string =>
    shellCommand('runuser', '-u', 'postgres', '--', 'test', ...args);
  return [
    orFail(
      `[ "$(ldd ${binDir(version)}/postgres | ${ICU_VERSION})" = ${shellQuote(icu)} ]`,
      `PostgreSQL does not use ICU ${icu} as the primary does, so indexes could give wrong results; install the same build`,
    ),
    ...files.map((path) =>
      orFail(asPostgres('-r', path), `postgres cannot read ${path}; copy it, or add its package to adopt.packages`),
    ),
    ...directories.map((path) =>
      orFail(asPostgres('-w', path), `postgres cannot write to ${path}; create that directory`),
    ),
    ...emptyDirectories.map((path) =>
      orFail(
        `[ -z "$(ls -A ${shellQuote(path)})" ]`,
        `${path} is not empty, so the tablespace cannot be cloned; give this node an empty directory of its own`,
      ),
    ),
  ].join('\n');
}

/**
 * When a unit's main process exits, systemd runs its ExecStop, which would stop the server that Kornak has just started. A mask would
 * also discard KillMode=process while the unit runs. This drop-in avoids both, and keeps the unit from starting again.
 */
export function disarmScript({ units, agentUnit, debianCluster }: OldNode): string {
  const dropIns = units.map((unit) => {
    const path = `${UNIT_DIR}/${unit}.d/zz-kornak-adopted.conf`;
    const lines = [
      `# ${UNITS.agent} manages this server now. Written by "kornakctl setup".`,
      '[Unit]',
      `ConditionPathExists=!${path}`,
      '[Service]',
      'ExecStop=',
      'ExecStopPost=',
      'Restart=no',
      'KillMode=process',
      'RuntimeDirectoryPreserve=yes',
      ...(unit === agentUnit ? [] : ['KillSignal=SIGINT']),
    ];
    return `mkdir -p ${shellQuote(dirname(path))}\n${writeScript(publicFile(path, `${lines.join('\n')}\n`))}`;
  });
  const startFile = shellQuote(`/etc/postgresql/${debianCluster}/start.conf`);
  return [
    ...dropIns,
    ...(debianCluster === '' ? [] : [`${FILE_FUNCTIONS}\necho disabled | mode=644 put ${startFile}`]),
    SERVICES.rereadUnits,
    ...units.map(SERVICES.disable),
  ].join('\n');
}

/**
 * Moves the configuration into the data directory, where clones and backups find it. A running server cannot change the paths of its
 * files, so the old ones lead there until it restarts. After each line, the files still give the same settings. Needs `sql`.
 */
function convertScript({ files }: OldNode, { dataDir, stateDir, port, systemId }: Target): string {
  const [old, conf] = [shellQuote(files.config), `${dataDir}/postgresql.conf`];
  const link = (path: string, name: string): string =>
    `old=${shellQuote(path)}; new=${dataDir}/${name}; keep "$old"
    if [ -e "$old" ] && [ ! "$(realpath "$(dirname "$old")")/$(basename "$old")" = "$(realpath ${dataDir})/${name}" ]; then
      pg test -r "$old"; pg cat "$old" | put "$new"; pg ln -sfT "$new" "$old.new"; pg mv -fT "$old.new" "$old"
    fi`;
  const forward = `data_directory = '${dataDir}'\nport = ${port}\ninclude '${conf}'\n`;
  return `${orFail(`[ ${systemIdIn(dataDir)} = ${systemId} ]`, `${dataDir} has another system identifier`)}
    settings=$(${printText(SETTINGS_SQL)} | sql)
    # The first lines tell the new agent who has managed the server.
    head=$(pg sed -n '1,2{/^#/p}' ${old})
    recovery=$(pg sed -n '/^${RECOVERY_MARK}$/,$p' ${old})
    printf '%s\\n' "$head" '${INTERIM_MARK}' "$settings" "$recovery" | put ${conf}
    [ ${old} -ef ${conf} ] || { echo "$head"; ${printText(forward)}; } | mode=644 put ${old}
    echo '# The settings are in the cluster file.' | put ${dataDir}/postgresql.base.conf
    echo '# ALTER SYSTEM writes this file.' | put ${dataDir}/postgresql.auto.conf
    ${link(files.hba, 'pg_hba.conf')}
    ${link(files.ident, 'pg_ident.conf')}
    # The new agent would start with the settings that an earlier Kornak agent has tested, and those need the old files.
    pg rm -f ${shellQuote(stateDir)}/settings.json ~postgres/.local/state/kornak/${sha256(dataDir).slice(0, 12)}/settings.json
    sync ${dataDir} "$(dirname ${old})"
    install -D -m 644 /dev/null ${handedOverMark(systemId)}; sync ${handedOverMark(systemId)}`;
}

/** `config` is written again until the agent has accepted the server, because the cluster file may have been corrected. Needs `sql`. */
export function handOverScript(old: OldNode, target: Target, config: JsonRecord | undefined): string {
  const { dataDir, systemId } = target;
  const seed = config === undefined ? ':' : `${printText(JSON.stringify(config))} | put ${dataDir}/${DYNAMIC_FILE}`;
  return `${FILE_FUNCTIONS}
    mode=$(stat -c %a ${dataDir}/PG_VERSION)
    if [ ! -e ${handedOverMark(systemId)} ]; then
      ${convertScript(old, target)}
    fi
    if ${isInterim(target)}; then ${seed}; sync ${dataDir}; fi
    ${disarmScript(old)}
    ${startScript(UNITS.agent)}`;
}

/** A shell test for whether the new agent has yet to write its own postgresql.conf. */
export function isInterim({ dataDir }: Target): string {
  return `grep -qxF '${INTERIM_MARK}' ${dataDir}/postgresql.conf`;
}

/** The old units have ended with their main processes, so none is stopped. Needs `sql`. */
export function retireScript({ files, units, debianCluster }: OldNode, { dataDir }: Target): string {
  return [
    FILE_FUNCTIONS,
    orFail(
      `[ "$(echo 'SHOW config_file' | sql)" -ef ${dataDir}/postgresql.conf ]`,
      'PostgreSQL still reads its old files',
    ),
    ...units.map((unit) => orFail(`[ "$(${SERVICES.mainPid(unit)})" = 0 ]`, `${unit} is still running`)),
    ...(debianCluster === '' ? [] : [unregisterScript(debianCluster)]),
    `for file in ${shellCommand(...Object.values(files))}; do
      [ "$(dirname "$file")" -ef ${dataDir} ] || [ ! -e "$file${KEPT}" ] || pg rm -f "$file"
    done`,
  ].join('\n');
}

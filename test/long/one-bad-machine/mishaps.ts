// What an operator or a broken script does to a machine.
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';

export interface Mishap {
  /** Selects the cell, and names the directory of its logs. */
  readonly name: string;
  /** Runs as root, beside the running server. `shell` in rig.ts defines its variables and `remove`. */
  readonly script: string;
  /** Harmless work that runs first, and does not count towards the time limit. */
  readonly prepare?: string;
  /** The agent reads these files only when it starts, so it is then killed and started again. */
  readonly restartsAgent?: true;
  /** On a primary, this is an exception in docs/availability/what-can-be-lost.md. The cluster must serve again after the crash. */
  readonly refusesOnlyClients?: true;
  /** A primary then sends unreadable WAL, so both standbys need a clone. Commits wait for that, or for an operator. */
  readonly spoilsStandbys?: true;
  /** Runs a moment later. Unless `repair` is set, the data is then intact. */
  readonly undo?: string;
  /** The agent may decide on a clone before the undo. After any other undo that leaves the data intact, no member may be cloned. */
  readonly mayCostClone?: true;
  /** Only the data is damaged, and this is what makes the member useful again. */
  readonly repair?: 'a clone' | 'reinit' | 'none needed';
  readonly onlyOn?: 'standby';
  /** The member is stopped meanwhile, and the primary removes the WAL that it needs. */
  readonly outrunsMember?: true;
}

const SWAP = 'mv "$DATA" "$DATA.old"; mv -T "$DATA.new" "$DATA"';

/** The table. Nothing undoes these. */
export const MISHAPS: readonly Mishap[] = [
  { name: 'data-emptied', script: 'remove "$DATA"/*', repair: 'a clone' },
  { name: 'data-deleted', script: 'remove "$DATA"', repair: 'a clone' },
  { name: 'data-moved', script: 'mv "$DATA" "$DATA.old"', repair: 'a clone' },
  {
    name: 'backup-unpacked',
    script: `remove "$DATA"/*; tar -xf "$BACKUP/base.tar" -C "$DATA"
      echo "recovery_target_time = '2024-01-16 12:00:00'" >"$DATA/recovery.conf"`,
  },
  {
    name: 'backup-swapped-in',
    prepare: `install -d -m 700 -o postgres -g postgres "$DATA.new"
      tar -xf "$BACKUP/base.tar" -C "$DATA.new"; tar -xf "$BACKUP/pg_wal.tar" -C "$DATA.new/pg_wal"`,
    script: SWAP,
    repair: 'a clone',
  },
  {
    name: 'new-cluster-swapped-in',
    prepare: `${AS_POSTGRES.join(' ')} "$POSTGRES/bin/initdb" --no-sync "$DATA.new"`,
    script: SWAP,
  },
  { name: 'data-chown-root', script: 'again chown -R root:root "$DATA"' },
  { name: 'data-chmod-777', script: 'again chmod -R 777 "$DATA"' },
  { name: 'base-deleted', script: 'remove "$DATA/base"', repair: 'a clone' },
  { name: 'database-deleted', script: 'remove "$DATA/base/$DATABASE_OID"', repair: 'a clone' },
  { name: 'global-deleted', script: 'remove "$DATA/global"', repair: 'reinit' },
  { name: 'control-truncated', script: 'truncate -c -s 0 "$DATA/global/pg_control"' },
  { name: 'wal-deleted', script: 'remove "$DATA"/pg_wal/0*', spoilsStandbys: true },
  { name: 'wal-truncated', script: 'truncate -c -s 0 "$DATA"/pg_wal/0*' },
  { name: 'wal-chown-root', script: 'again chown -R root:root "$DATA/pg_wal"' },
  { name: 'xact-deleted', script: 'remove "$DATA"/pg_xact/*' },
  { name: 'slots-deleted', script: 'remove "$DATA/pg_replslot"' },
  { name: 'pid-file-deleted', script: 'remove "$DATA/postmaster.pid"' },
  { name: 'version-file-deleted', script: 'remove "$DATA/PG_VERSION"' },
  { name: 'settings-truncated', script: 'truncate -c -s 0 "$DATA"/postgresql*.conf' },
  { name: 'hba-replaced', script: `echo 'local all postgres peer' >"$DATA/pg_hba.conf"`, refusesOnlyClients: true },
  { name: 'certificates-deleted', script: 'remove "$TLS"' },
  {
    name: 'certificate-replaced',
    script: `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \\
      -keyout "$TLS/server.key" -out "$TLS/server.crt"`,
    refusesOnlyClients: true,
  },
  { name: 'agent-file-truncated', script: 'truncate -c -s 0 "$AGENT_FILE"', restartsAgent: true },
  { name: 'agent-state-deleted', script: 'remove $AGENT_STATE', restartsAgent: true },
  { name: 'agent-state-chown-root', script: 'again chown -R root:root $AGENT_STATE' },
  { name: 'postgres-programs-deleted', script: 'remove "$POSTGRES"' },
  { name: 'agent-programs-deleted', script: 'remove "$AGENT"' },
];

/** These matter only in a cluster that is short of members. */
export const OTHER_MISHAPS: readonly Mishap[] = [
  // The agent checks the databases every 10 s.
  { name: 'unused-database-deleted', script: 'remove "$DATA/base/$UNUSED_OID"; sleep 10', repair: 'none needed' },
  { name: 'wal-outrun', script: '', outrunsMember: true, onlyOn: 'standby', repair: 'none needed' },
];

function renamed(name: string, path: string): Mishap {
  return { name: `${name}-renamed`, script: `mv "${path}" "${path}.old"`, undo: `mv -T "${path}.old" "${path}"` };
}

export const UNDONE_MISHAPS: readonly Mishap[] = [
  { ...renamed('data', '$DATA'), mayCostClone: true },
  { ...renamed('base', '$DATA/base'), mayCostClone: true },
  renamed('global', '$DATA/global'),
  renamed('control', '$DATA/global/pg_control'),
  { ...renamed('xact', '$DATA/pg_xact'), mayCostClone: true },
  renamed('certificates', '$TLS'),
  renamed('postgres-programs', '$POSTGRES'),
  {
    name: 'data-linked',
    script: 'mv "$DATA" "$DATA.old"; sleep 0.05; ln -s "$DATA.old" "$DATA"',
    undo: '',
    mayCostClone: true,
  },
  {
    ...renamed('base', '$DATA/base'),
    name: 'base-copied-back',
    undo: 'cp -a "$DATA/base.old" "$DATA/base"',
    repair: 'a clone',
  },
  { name: 'data-chmod-undone', script: 'again chmod 777 "$DATA"', undo: 'chmod 700 "$DATA"' },
  {
    name: 'wal-chown-undone',
    script: 'again chown -R root:root "$DATA/pg_wal"',
    undo: 'again chown -R postgres:postgres "$DATA/pg_wal"',
  },
];

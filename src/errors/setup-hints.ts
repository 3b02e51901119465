// The hints that differ on a host that `kornakctl setup` manages. Setup overwrites its files there, those files take
// precedence over /config, and the cluster file has other keys. A hint may use the placeholders of its error.
import type { ErrorCode } from './problem.ts';

const APPLY = 'run "kornakctl setup apply cluster.yml"';
const UPDATE = 'run "kornakctl setup update cluster.yml"';
const RESTORE = `${APPLY}, which restores the files and packages that setup manages`;
const RENEW = `setup manages this cluster's certificates: ${APPLY} to renew them, or "kornakctl setup replace-ca"`;

function inFile(change: string): string {
  return `${change} in the cluster file, and ${APPLY}`;
}

function each(hint: string, ...codes: readonly ErrorCode[]): Record<ErrorCode, string> {
  return Object.fromEntries(codes.map((code) => [code, hint]));
}

export const SETUP_HINTS: Readonly<Record<ErrorCode, string>> = {
  // Only a change by hand causes these.
  ...each(RESTORE, 'KN0018', 'KN0104', 'KN0442', 'KN0443', 'KN0755', 'KN0757', 'KN1115', 'KN1116', 'KN1303'),
  ...each(RESTORE, 'KN2121', 'KN5006', 'KN5007'),
  KN0006: `${inFile('correct them')}; if they are not there, use "kornakctl edit-config"`,
  KN0017: inFile('set it, with {secret: NAME} for a secret,'),

  KN0101: inFile('add a backup section with a repository'),
  KN0102: inFile('set backup.{setting}'),
  KN0105: `add the PostgreSQL package repository on every node, and ${UPDATE}`,
  KN0108: `if its agent has just started, wait a moment; otherwise ${UPDATE}`,
  KN0113: `if the source is stopped or demoted, run "kornakctl backup take-over"; otherwise ${inFile('set a new backup.stanza')}`,
  ...each(inFile('set a new backup.stanza'), 'KN0114', 'KN0222'),
  KN0115: `leave out --repo, or ${inFile('set backup.second.repository')}`,
  KN0121:
    'enlarge it, or lower backup{repoSection}.retention in the cluster file, apply the file, and run "kornakctl backup expire{repoOption}"; ' +
    'WAL accumulates on the primary meanwhile',
  KN0123: inFile('choose another repository or backup.stanza'),
  KN0125: inFile("check the repository's keys in the secrets directory, and its address, region or user"),
  KN0142: `check the speed of the repository, or ${inFile('raise backup.timeout')}`,
  KN0160: `free some space; for restores, see --overwrite; for drills and inspections, ${inFile('set backup.drill.directory')}`,
  KN0164: `check the data, or ${inFile('correct backup.drill.sql')}`,
  KN0225: `${inFile('raise it under postgresql.parameters')}; then restore again; the cluster keeps its data`,
  KN0274:
    `setup installs them only as the first step of a real upgrade: ${inFile('set postgresql.version to {version}')} without --force; ` +
    'to only check, decline its second question, which follows the checks, and set the version back',
  KN0275:
    'install the library for the new version, or change the setting where it is made: in the cluster file, ' +
    'with "kornakctl edit-config", or with ALTER SYSTEM',
  KN0288: inFile('make both versions accept it; for pg_hba.conf, change postgresql.pg_hba'),

  KN0440: `run "systemctl start kornak-haproxy" on that host; if that fails, ${RESTORE}`,
  KN0450: `run "systemctl start kornak-pgbouncer" on that host; if that fails, ${RESTORE}`,
  KN0451: `read the journal of kornak-pgbouncer on that host, and ${RESTORE}`,
  KN0463: `run "systemctl start kornak-router" on {router}; if that host is gone for good, ${inFile('remove it')}`,
  KN0466: 'run "systemctl start kornak-router" on the proxy hosts, if the cluster has any',

  KN0501: 'check the receiver, and alerts.channels in the cluster file; then run "kornakctl alerts test"',
  KN0502: 'check alerts.heartbeat_url in the cluster file, and that this host can reach it',
  KN0503: inFile('add alerts.channels'),
  KN0590: inFile('remove any probe.enabled: false'),
  KN0597: inFile('admit the applications and kornak_probe from that address with allowed_clients or postgresql.pg_hba'),
  KN0613: inFile('add pg_stat_statements to postgresql.parameters.shared_preload_libraries'),
  KN0716: 'setup manages this role; "kornakctl probe --repair" restores its login',
  ...each(RENEW, 'KN0720', 'KN0722'),
  KN0770: `run the command on that member, or ${inFile('turn on adopt.rest_tls')}`,

  KN0901: 'choose a free port, with dashboard.port in the cluster file or "kornakctl dashboard --port"',
  KN0902: inFile('add dashboard.users'),
  KN0903: inFile('turn on adopt.rest_tls'),
  KN0906: `use its IP address, or ${inFile('add the name to dashboard.host_names')}`,
  KN0912: `run "kornakctl dashboard --operator", or ${inFile('add an operator to dashboard.users')}`,

  KN1103: "check that the data volume is mounted, and that postgres can write to the directory's parent",
  KN1105: 'stop that agent first; "systemctl status {pid}" shows what started it',
  KN1111: inFile('correct the login under etcd.existing'),
  KN1119: `if its address has changed, ${inFile('write the new one')}; see "Changing machines" in the manual`,
  KN1112: 'stop the other one, which may run on a copy of this machine',
  ...each('stop the other program; "ss -ltnp" names it', 'KN1114', 'KN5105'),
  ...each(inFile('remove any line that rejects this login from postgresql.pg_hba'), 'KN1110', 'KN5010', 'KN5012'),
  KN5129:
    'if the machine has less memory than before, run "kornakctl tune --apply"; if the cluster file states shared_buffers or huge_pages, correct that too',
  KN5011: "copy /etc/kornak/secrets/{section}.password from the leader to this member, and reload the member's agent",
  KN8304: `compare /etc/kornak/secrets/replication.password with the leader's, or ${inFile('correct postgresql.pg_hba')}`,
  ...each(`fix the watchdog, or ${inFile('set watchdog.mode to automatic')}`, 'KN1109', 'KN7008', 'KN8008', 'KN8105'),
  KN2124: 'pass --password or set PGPASSWORD, and choose the user with -U; the secrets directory has the passwords',
  KN2216:
    'undo an ALTER SYSTEM with RESET; setup writes the file of {name}, so change the cluster file instead of that',
  KN4332: `name a candidate instead of a site, or ${inFile('give every host a site')}`,
  KN4333: `start a replica that the policy allows, or ${inFile('change postgresql.synchronous_cross_site')}`,
};

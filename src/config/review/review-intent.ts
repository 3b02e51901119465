// Warns about settings that are valid but probably do not do what was intended.
import { tagConflict } from '../../core/model/tags.ts';
import { leaderTtlProblem } from '../../core/settings/leader-ttl.ts';
import { controlledParameter, isFixedParameter } from '../../core/settings/controlled-parameters.ts';
import { isRecoveryParameter } from '../../core/settings/recovery-parameters.ts';
import { mapAt, valueAt } from '../sources/config-document.ts';
import type { LocalConfig } from '../local-config.ts';
import { bootstrapErrors } from '../sections/bootstrap.ts';
import { refuse, type Report, warn } from '../report.ts';
import { memberPauseProblem } from '../../core/settings/pause-tolerance.ts';

export function reviewIntent(config: LocalConfig, report: Report): void {
  reviewParameters(config, report);
  reviewRestoreCommand(config, report);
  reviewRecoveryConf(config, report);
  reviewRewindUser(config, report);
  reviewBootstrap(config, report);
  reviewPriorityTags(report);
  reviewLeaderTtl(config, report);
  reviewPauseTolerance(config, report);
  reviewLeftOvers(config, report);
  reviewPasswords(config, report);
  reviewUserNames(config, report);
}

function reviewLeftOvers({ postgresql }: LocalConfig, report: Report): void {
  if (Object.keys(mapAt(report.document, ['bootstrap', 'users'])).length > 0)
    warn(report, 'ignoredSetting', {
      path: ['bootstrap', 'users'],
      reason: 'is ignored, as in Patroni 4',
      remedy: 'create the users in bootstrap.post_bootstrap',
    });
  const path = ['postgresql', 'data_dir'];
  if (!String(valueAt(report.document, path)).startsWith('/'))
    warn(report, 'doubtfulSetting', {
      path,
      reason: 'is a relative path, which depends on where the agent is started',
      remedy: `write ${postgresql.dataDir}`,
    });
}

function reviewUserNames({ postgresql }: LocalConfig, report: Report): void {
  for (const role of ['superuser', 'rewind'] as const) {
    const path = ['postgresql', 'authentication', role, 'username'];
    const username = postgresql[role]?.username;
    if (username !== undefined && valueAt(report.document, path) !== username)
      warn(report, 'defaultUsed', { path, reason: `is not set; using ${username}` });
  }
}

/** Warns only if every pg_hba line for replication requires a password. */
function reviewPasswords({ postgresql, bootstrap }: LocalConfig, report: Report): void {
  const lines = postgresql.pgHba ?? bootstrap?.dynamic.pgHba ?? bootstrap?.pgHba ?? [];
  const forStreaming = lines.filter((line) => /^\s*host\w*\s+replication\s/.test(line));
  const isAsked =
    forStreaming.length > 0 && forStreaming.every((line) => /\s(md5|scram-sha-256|password)\b/.test(line));
  if (isAsked && postgresql.replication.password === undefined)
    warn(report, 'missingKey', {
      path: ['postgresql', 'authentication', 'replication', 'password'],
      reason: 'is not set, but pg_hba requires a password, so replicas cannot connect',
    });
}

/** Checks against the ttl in this file. At run time, `effectiveConfig` also caps the value by the ttl in /config. */
function reviewLeaderTtl({ kornak, bootstrap }: LocalConfig, report: Report): void {
  if (kornak.leaderTtlMs === undefined || bootstrap === undefined) return;
  const reason = leaderTtlProblem(kornak.leaderTtlMs, bootstrap.dynamic.ttlMs);
  if (reason !== undefined) refuse(report, 'conflictingSettings', { path: ['kornak', 'leader_ttl'], reason });
}

function reviewPauseTolerance(config: LocalConfig, report: Report): void {
  const reason = config.bootstrap && memberPauseProblem(config.bootstrap.dynamic, config);
  if (reason !== undefined)
    refuse(report, 'conflictingSettings', { path: ['bootstrap', 'dcs', 'kornak', 'pause_tolerance'], reason });
}

function reviewParameters(config: LocalConfig, report: Report): void {
  for (const [name, value] of Object.entries(config.postgresql.parameters)) {
    const path = ['postgresql', 'parameters', name];
    const rule = controlledParameter(name);
    if (isFixedParameter(name))
      warn(report, 'ignoredSetting', { path, reason: 'has no effect: postgresql.listen and scope set it' });
    if (rule === undefined) continue;
    const text = rule.read(value);
    const refused = text === undefined ? `; it must be ${rule.accepted}` : '';
    warn(report, 'clusterWideSetting', {
      path,
      reason: `has no effect in a member's file: it is cluster-wide, and is ${rule.fallback} unless set in /config${refused}`,
      remedy: `run kornakctl -c FILE edit-config -p ${rule.name}=${text ?? rule.fallback}`,
    });
  }
}

function reviewRestoreCommand(config: LocalConfig, report: Report): void {
  if (config.postgresql.recoveryConf['restore_command'] === undefined) return;
  const parameters = { ...config.bootstrap?.dynamic.parameters, ...config.postgresql.parameters };
  const isArchived = ['archive_command', 'archive_library'].some((name) => Boolean(parameters[name]));
  const archive = isArchived ? '' : ', and this file does not set up archiving';
  warn(report, 'doubtfulSetting', {
    path: ['postgresql', 'recovery_conf'],
    reason: `restore_command is used only on a replica, for WAL that the primary no longer has${archive}; it does not restore a backup`,
    ...(isArchived ? {} : { remedy: 'set archive_mode: on and archive_command under postgresql.parameters' }),
  });
}

function reviewRecoveryConf({ postgresql, bootstrap }: LocalConfig, report: Report): void {
  const names = Object.keys({ ...bootstrap?.dynamic.parameters, ...postgresql.parameters });
  const replacing = names.find(isRecoveryParameter);
  if (replacing === undefined || Object.keys(postgresql.recoveryConf).length === 0) return;
  warn(report, 'conflictingSettings', {
    path: ['postgresql', 'recovery_conf'],
    reason: `is ignored, as in Patroni, because postgresql.parameters has the recovery setting ${replacing}`,
    remedy: 'keep all recovery settings in one of the two',
  });
}

function reviewRewindUser(config: LocalConfig, report: Report): void {
  const { usePgRewind, rewind, superuser } = config.postgresql;
  const isUsed = usePgRewind ?? config.bootstrap?.dynamic.usePgRewind ?? false;
  if (!isUsed || rewind !== undefined) return;
  warn(report, 'defaultUsed', {
    path:
      usePgRewind === undefined ? ['bootstrap', 'dcs', 'postgresql', 'use_pg_rewind'] : ['postgresql', 'use_pg_rewind'],
    reason: `there is no role for pg_rewind, so it connects as the superuser ${superuser.username}`,
    remedy: 'add postgresql.authentication.rewind with username and password',
  });
}

function reviewBootstrap(config: LocalConfig, report: Report): void {
  if (config.bootstrap !== undefined) return;
  if (bootstrapErrors(report.findings).length > 0)
    return warn(report, 'cannotBootstrap', {
      path: ['bootstrap'],
      reason: 'has errors, so this member can join a cluster but not create one',
    });
  warn(report, 'cannotBootstrap', {
    path: ['bootstrap'],
    reason: 'is missing, so this member can join a cluster but does not create one',
    remedy: `to create it, run kornakctl -c FILE bootstrap ${config.scope}, or add bootstrap: {dcs: {}} to this file`,
  });
}

function reviewPriorityTags(report: Report): void {
  const tags = mapAt(report.document, ['tags']);
  for (const [flag, priority] of [
    ['nofailover', 'failover_priority'],
    ['nosync', 'sync_priority'],
  ] as const) {
    const reason = tagConflict(tags, flag, priority);
    if (reason !== undefined) warn(report, 'conflictingSettings', { path: ['tags', priority], reason });
  }
}

import type { BootstrapMethod } from '../../../core/model/user-programs.ts';
import { booleanFromWord } from '../../../core/settings/boolean-word.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import {
  describeSetting,
  isStopPoint,
  isTarget,
  legacyFileFailure,
  type RecoveryFiles,
} from '../../access/conf/pending-restore.ts';
import { type FileSetting, inEffect } from '../../access/conf/read-settings.ts';
import { JobFailure } from '../../access/base/job-failure.ts';

export interface RecoveryPlan {
  /** undefined: crash recovery only. */
  readonly signal: RecoveryFiles['signal'];
  readonly settings: ReadonlyMap<string, string>;
  /** Log lines that say which targets are used and which are ignored. */
  readonly notes: readonly string[];
  readonly ignoresTarget: boolean;
}

type Method = Pick<BootstrapMethod, 'name' | 'keepsRecoveryConf' | 'recoveryConf'>;

/** They would connect the new cluster to the upstream of the server that was backed up, or delay its recovery. */
const NOT_INHERITED = /^(primary_conninfo|primary_slot_name|recovery_min_apply_delay)$/;

/** Combines the method's recovery_conf with what its program wrote. Throws if the two name different kinds of target. */
export function planRecovery(method: Method, files: RecoveryFiles): RecoveryPlan {
  const { legacy } = files;
  if (legacy !== undefined && (method.keepsRecoveryConf || legacy.settings.some(isTarget)))
    throw legacyFileFailure(legacy.path);
  const found = [...inEffect(files.settings).values()].filter(
    ({ name, value }) => value !== '' && !NOT_INHERITED.test(name),
  );
  const merged = merge(method, found);
  const signal = signalFor(method, files.signal, merged.some(isTarget));
  const used = signal === undefined ? [] : merged;
  const stops = used.filter(isStopPoint);
  if (stops.length > 1)
    throw new JobFailure(POSTGRES_ERRORS.twoRecoveryTargets({ targets: stops.map(describeSetting).join(' and ') }));
  const ignored = found.filter((setting) => isTarget(setting) && !used.includes(setting));
  // PostgreSQL refuses to reset one kind of target after another is set, so only the one in use is written.
  const settings = new Map(used.map(({ name, value }) => [name, value]));
  // Nobody could resume a recovery that pauses at its target.
  settings.set('recovery_target_action', 'promote');
  const notes = [
    ...used.filter(isTarget).map((target) => `recovering to ${describeSetting(target)}`),
    ...ignored.map((target) => `ignoring the recovery target ${describeSetting(target)}`),
  ];
  return { signal, settings, notes, ignoresTarget: ignored.length > 0 };
}

function merge(method: Method, found: readonly FileSetting[]): readonly FileSetting[] {
  const file = `bootstrap.${method.name}.recovery_conf`;
  const given = Object.entries(method.recoveryConf ?? {})
    .map(([name, value]) => ({ name, value, file }))
    .filter(({ name, value }) => name !== 'standby_mode' && (value !== '' || !name.startsWith('recovery_target')));
  if (method.keepsRecoveryConf) {
    // As under Patroni, which writes recovery_conf to postgresql.conf.
    const overriding = found.filter((setting) => setting.file.endsWith('/postgresql.auto.conf'));
    return [...inEffect([...found, ...given, ...overriding]).values()];
  }
  const isProgramsTarget = !given.some(isStopPoint);
  const kept = found.filter(({ name }) => isProgramsTarget || !name.startsWith('recovery_target'));
  return [...inEffect([...kept, ...given]).values()];
}

function signalFor(method: Method, written: RecoveryFiles['signal'], hasTarget: boolean): RecoveryFiles['signal'] {
  const { recoveryConf, keepsRecoveryConf } = method;
  if (recoveryConf === undefined) return keepsRecoveryConf || hasTarget ? written : undefined;
  return booleanFromWord(recoveryConf['standby_mode']) === true ? 'standby.signal' : 'recovery.signal';
}

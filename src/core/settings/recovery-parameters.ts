const RECOVERY_PARAMETERS: ReadonlySet<string> = new Set([
  'archive_cleanup_command',
  'pause_at_recovery_target',
  'primary_conninfo',
  'primary_slot_name',
  'promote_trigger_file',
  'recovery_end_command',
  'recovery_min_apply_delay',
  'recovery_target',
  'recovery_target_action',
  'recovery_target_inclusive',
  'recovery_target_lsn',
  'recovery_target_name',
  'recovery_target_time',
  'recovery_target_timeline',
  'recovery_target_xid',
  'restore_command',
  'standby_mode',
  'trigger_file',
]);

/** Whether PostgreSQL uses the parameter only in recovery or standby mode. */
export function isRecoveryParameter(name: string): boolean {
  return RECOVERY_PARAMETERS.has(name.toLowerCase());
}

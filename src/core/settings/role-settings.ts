export const SETTINGS_ROLES = ['primary', 'replica', 'standby_leader'] as const;

/** The roles that may have settings of their own: `parameters_primary`, `pg_hba_replica` and so on. */
export type SettingsRole = (typeof SETTINGS_ROLES)[number];

/** Settings that apply only while a member has the role. */
export interface RoleSettings {
  /** These override the general parameters by name. */
  readonly parameters: Readonly<Record<string, unknown>>;
  /** Replaces the general lines, unless undefined. */
  readonly pgHba: readonly string[] | undefined;
  readonly pgIdent: readonly string[] | undefined;
  readonly pgHosts?: readonly string[] | undefined;
}

import { PROBE_NAME } from '../../config/features/probe.ts';
import { AUTH_USER } from '../routing/pgbouncer/auth-sql.ts';

/**
 * pg_stat_statements records no application name. Kornak's statements are those of the probe and of PgBouncer's lookup
 * role, the login check of the rewind role, and those of the agent's superuser that concern the server or these roles.
 * The last include pgBackRest's.
 */
export const IS_OWN = `(datname = '${PROBE_NAME}' or rolname in ('${PROBE_NAME}', '${AUTH_USER}')
  or query ~ '^SELECT name FROM unnest.*WHERE NOT has_function_privilege[(]name,'
  or rolname = session_user and query ~* any (array[
    '[[:<:]](pg_(?!sleep|notify|temp|(try_)?advisory)|current_setting|set_config|${PROBE_NAME}|${AUTH_USER})',
    '[[:<:]](to_reg[a-z]+|has_[a-z]+_privilege)[(]',
    '^(set|show|checkpoint|select [$]1$)'])) is true`;

// How to repair a refused replication or rewind login. No command contains a password.
import { type RefusedLogin, refusedLoginText, REWIND_FUNCTIONS } from '../../core/model/fitness.ts';
import { identifier } from '../../core/model/sql-quote.ts';
import type { Problem } from '../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../errors/replication.ts';
import { shellCommand } from '../../system/shell-quote.ts';

const ON_PRIMARY = 'on the primary, as a superuser';
/** The standbys that the commit would wait for may be the ones that cannot log in. */
const WITHOUT_STANDBY = 'SET synchronous_commit = local';

export function loginRepair(member: string, login: RefusedLogin): { readonly fix: string; readonly command: string } {
  const { purpose, server, cause, database } = login;
  const role = identifier(login.user);
  const psql = (...statements: readonly string[]): string =>
    shellCommand('psql', '-d', database, ...[WITHOUT_STANDBY, ...statements].flatMap((statement) => ['-c', statement]));
  if (cause === 'hba') {
    const line = `host ${purpose === 'replication' ? purpose : identifier(database)} ${role} ADDRESS scram-sha-256`;
    return {
      fix: `add '${line}' with the address of ${member} to postgresql.pg_hba, in the file of ${server} if it is set there, or else for the cluster`,
      command: 'kornakctl edit-config',
    };
  }
  if (cause === 'password')
    return {
      fix: `correct postgresql.authentication on ${member}, or give the role that password ${ON_PRIMARY}`,
      // PostgreSQL 13 would store an MD5 hash, which a scram-sha-256 line refuses.
      command: psql(
        'SET password_encryption = "scram-sha-256"',
        `\\password ${role}`,
        `ALTER ROLE ${role} VALID UNTIL 'infinity'`,
      ),
    };
  const statements = {
    role: `ALTER ROLE ${role} LOGIN${purpose === 'replication' ? ' REPLICATION' : ''}`,
    connect: `GRANT CONNECT ON DATABASE ${identifier(database)} TO ${role}`,
    functions: `GRANT EXECUTE ON FUNCTION ${REWIND_FUNCTIONS.join(', ')} TO ${role}`,
  };
  return { fix: `restore the role's privileges ${ON_PRIMARY}`, command: psql(statements[cause]) };
}

export function loginProblem(member: string, login: RefusedLogin): Problem {
  const { fix, command } = loginRepair(member, login);
  return REPLICATION_ERRORS.couldNotRejoin({ detail: refusedLoginText(member, login), repair: `${fix}: ${command}` });
}

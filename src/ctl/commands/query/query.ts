import { type Client, DatabaseError } from 'pg';
import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { type MemberRole, oneMember } from '../../chosen-members.ts';
import { localSeconds } from '../../output/local-time.ts';
import { cell, printedRows, type Rows, type Cell } from '../../output/print-rows.ts';
import { Refusal } from '../../../system/refusal.ts';
import { refusedExit, type Session, readOrWarn } from '../../session.ts';
import { connected } from './sql-client.ts';
import { watched } from '../../terminal/watched.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { formatProblem } from '../../../errors/problem.ts';
import type { QueryOptions } from './command.ts';
import { watchIntervalMs } from '../../shared-options.ts';

const IN_RECOVERY: Partial<Record<MemberRole, boolean>> = {
  primary: false,
  replica: true,
  standby: true,
  'standby-leader': true,
};

/** Runs SQL on a member. Errors are printed as rows, so that a watch continues through a failover. */
export async function query(options: QueryOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const sql = await statementOf(options, session);
  const password = options.password === true ? await terminal.askSecret('Password') : undefined;
  let exitCode = 0;
  const show = async (): Promise<readonly string[]> => {
    const result = await resultOf(sql, password, options, session);
    exitCode = result.kind === 'failed' ? refusedExit(session) : 0;
    return [printed(result, options, localSeconds(terminal.now()))];
  };
  await watched(watchIntervalMs(options), terminal, show, false);
  return exitCode;
}

async function statementOf({ command, file }: QueryOptions, { terminal }: Session): Promise<string> {
  if (command !== undefined && file !== undefined) throw new Refusal(CTL_ERRORS.fileAndCommand());
  if (file !== undefined) return terminal.read(file);
  if (command === undefined) throw new Refusal(CTL_ERRORS.noSql());
  return command;
}

/** The reason for a failure is printed in place of the rows. */
async function resultOf(
  sql: string,
  password: string | undefined,
  options: QueryOptions,
  session: Session,
): Promise<Result<Rows>> {
  const member = await oneMember(options, session, readOrWarn);
  if (member === undefined) return failed(unavailable(options));
  const { host, port, data } = member;
  const database = options.dbname ?? /\/\/[^/]*\/([^?]+)/.exec(data.connUrl ?? '')?.[1];
  const client = await connected(member.name, { host, port, database, user: options.username, password });
  if ('hint' in client) {
    session.terminal.talk(formatProblem(client));
    return failed(`ERROR, ${client.message}`);
  }
  try {
    return (await isOfRole(client, options)) ? succeeded(await rowsOf(client, sql)) : failed(unavailable(options));
  } catch (error) {
    if (!(error instanceof DatabaseError))
      return failed(`ERROR, the result of the statement is unknown: ${String(error)}`);
    session.terminal.talk(error.message);
    return failed(`ERROR, SQLSTATE: ${error.code}`);
  } finally {
    await client.end();
  }
}

function unavailable({ role, member }: QueryOptions): string {
  if (member !== undefined) return `No connection to member ${member} is available`;
  return role === undefined ? 'No connection is available' : `No connection to role ${role} is available`;
}

/** During a role change, the leader key changes before PostgreSQL does. */
async function isOfRole(client: Client, { role = 'any' }: QueryOptions): Promise<boolean> {
  if (IN_RECOVERY[role] === undefined) return true;
  const { rows } = await client.query<{ it: boolean }>('select pg_catalog.pg_is_in_recovery() as it');
  return rows[0]?.it === IN_RECOVERY[role];
}

/** With several statements, returns the rows of the last one. */
async function rowsOf(client: Client, text: string): Promise<Rows> {
  const { fields = [], rows = [] } = [await client.query<Value[]>({ text, rowMode: 'array' })].flat().at(-1) ?? {};
  return {
    columns: fields.map(({ name }) => ({ title: name })),
    rows: rows.map((row) => row.map((value, index) => valueCell(value, fields[index]?.dataTypeID))),
  };
}

function printed(result: Result<Rows>, { format, delimiter }: QueryOptions, at: string): string {
  if (result.kind === 'succeeded') return printedRows(format, result.value, delimiter);
  if (format === 'tsv') return at + delimiter + result.why;
  return printedRows(format, {
    columns: [{ title: 'time' }, { title: 'error' }],
    rows: [[cell(at), cell(result.why)]],
  });
}

export type Value = string | number | bigint | boolean | null;

/** The type OIDs of float4 and float8. */
const FLOAT_TYPES: ReadonlySet<number | undefined> = new Set([700, 701]);

/** As in patronictl, a float is a number in JSON and YAML. NaN and Infinity stay text, because JSON has no such numbers. */
export function valueCell(value: Value, typeOid: number | undefined): Cell {
  const text = typeof value === 'boolean' ? (value ? 'True' : 'False') : String(value ?? '');
  const isFloat = value !== null && FLOAT_TYPES.has(typeOid) && Number.isFinite(Number(value));
  return { ...cell(text), data: isFloat ? Number(value) : value };
}

// Generates the functions that tables and views use, and records which of them may need a search path.
import { literal } from '../../../src/core/model/sql-quote.ts';
import type { ColumnType, Expression, Resolution } from './column-types.ts';
import type { Routine, Scope } from './script.ts';

export type Result = 'bool' | 'text';

type Form = 'sql' | 'plpgsql' | 'standard';

interface Signature {
  readonly parameters: string;
  readonly result: Result;
}

/** A function of one value, which may call another. Undefined if the type has no expression with that result. */
export function addFunction(scope: Scope, type: ColumnType, result: Result): Routine | undefined {
  const { chance } = scope;
  const body = chance.pick((result === 'bool' ? type.tests : type.keys).filter((it) => scope.isInstalled(it)));
  if (body === undefined) return undefined;
  const signature = { parameters: `(v ${type.name})`, result };
  let routine = define(scope, signature, body);
  while (chance.happens(0.25)) {
    const call: Expression = chance.happens(0.5)
      ? {
          sql: `${routine.name}(v)`,
          resolution: type.extension && routine.resolution === 'plain' ? 'doubtful' : routine.resolution,
        }
      : { sql: `${routine.name.slice(scope.schema.length + 1)}(v)`, resolution: 'searching' };
    routine = define(scope, signature, call, routine);
  }
  return routine;
}

function formFor({ chance }: Scope, { sql, resolution }: Expression): Form {
  const form = chance.oneOf('sql', 'sql', 'sql', 'plpgsql', 'standard');
  // In a standard body, pg_dump cannot write which `=` these mean, so every restore silently gets that of text.
  return form === 'standard' && resolution === 'searching' && /^(case|nullif)/.test(sql) ? 'sql' : form;
}

/** The server resolves the names of a standard body when it creates the function. PL/pgSQL has variables of unknown types. */
function resolutionOf({ script }: Scope, form: Form, body: Expression, callee?: Routine): Resolution {
  const inherited = form === 'standard' ? (callee?.resolution ?? 'plain') : body.resolution;
  return form === 'plpgsql' && inherited === 'plain' && script.extensions.length > 0 ? 'doubtful' : inherited;
}

function define(scope: Scope, { parameters, result }: Signature, body: Expression, callee?: Routine): Routine {
  const { chance, script } = scope;
  const bareName = `fn${script.routines.length}_`;
  const name = scope.qualifiedName(bareName);
  const form = formFor(scope, body);
  const hasOwnPath = chance.happens(0.12);
  const resolution = resolutionOf(scope, form, body, callee);
  const text = {
    sql: `language sql as ${literal(`select ${body.sql}`)}`,
    plpgsql: `language plpgsql as ${literal(`begin\n  return ${body.sql};\nend`)}`,
    standard: `language sql return ${body.sql}`,
  }[form];
  const options = chance.oneOf('', '', '', 'strict', 'parallel safe cost 5', "set work_mem = '5MB'");
  // From PostgreSQL 17 on, the original could not be built without a path either, so the function loses its path only at the end.
  const path = hasOwnPath || resolution !== 'plain' ? 'set search_path from current' : '';
  const object = `function ${name}${parameters}`;
  scope.create(`create ${object} returns ${result} immutable ${options} ${path} ${text}`, object);
  scope.grant(object, 'execute');
  if (!hasOwnPath && path !== '') script.closing.push(`alter function ${name} reset search_path`);
  const isTransparent = form === 'standard' && !hasOwnPath;
  const routine = {
    name,
    bareName,
    resolution,
    callee: isTransparent ? callee : undefined,
    isEvaluated: false,
  };
  script.routines.push(routine);
  return routine;
}

/** The call, for a place in which PostgreSQL evaluates it without a session's search path. */
export function evaluated(routine: Routine, column: string): string {
  for (let each: Routine | undefined = routine; each !== undefined; each = each.callee) each.isEvaluated = true;
  return `${routine.name}(${column})`;
}

// The fields about fitness in a member's key. An entry of an unknown kind comes from a later version, and is ignored.
import type { KornakCapabilities } from '../model/cluster.ts';
import { type Concern, CONCERN_KINDS, LOGIN_CAUSES, LOGIN_PURPOSES, type RefusedLogin } from '../model/fitness.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import { countField, fieldOf, recordField, recordsField, textField } from './fields.ts';
import { oneLine } from '../basics/one-line.ts';
import { PROVIDERS } from '../model/collations.ts';
import { CHECK_KINDS } from '../model/successor-check.ts';

export function fitnessIn(
  record: JsonRecord,
): Pick<KornakCapabilities, 'concerns' | 'refusedLogins' | 'sortLibraries' | 'receivesWal'> {
  const concerns = recordsField(record, 'concerns').flatMap((each) => concernFrom(each) ?? []);
  const refusedLogins = recordsField(record, 'refused_logins').flatMap((each) => refusedLoginFrom(each) ?? []);
  const receivesWal = fieldOf(record, 'receives_wal');
  const [c, i] = PROVIDERS.map((provider) => textField(recordField(record, 'sort_libraries'), provider));
  return {
    ...(concerns.length > 0 && { concerns }),
    ...(refusedLogins.length > 0 && { refusedLogins }),
    ...(typeof receivesWal === 'boolean' && { receivesWal }),
    ...((c ?? i) !== undefined && { sortLibraries: { c, i } }),
  };
}

/** A check of an unknown kind is answered as the strictest one, because its leader waits for an answer. */
export function checksIn(record: JsonRecord): Pick<KornakCapabilities, 'successorCheck' | 'passedCheck'> {
  const check = recordField(record, 'successor_check');
  const id = countField(check, 'id');
  const passedCheck = countField(record, 'passed_check');
  const kind = CHECK_KINDS.find((each) => each === textField(check, 'kind')) ?? 'sessions';
  return {
    ...(id !== undefined && { successorCheck: { id, kind } }),
    ...(passedCheck !== undefined && { passedCheck }),
  };
}

function concernFrom(record: JsonRecord): Concern | undefined {
  const kind = CONCERN_KINDS.find((each) => each === textField(record, 'kind'));
  return kind && { kind, detail: oneLine(textField(record, 'detail') ?? kind) };
}

function refusedLoginFrom(record: JsonRecord): RefusedLogin | undefined {
  const text = (name: string): string => oneLine(textField(record, name) ?? '');
  const purpose = LOGIN_PURPOSES.find((each) => each === text('purpose'));
  const cause = LOGIN_CAUSES.find((each) => each === text('cause'));
  if (purpose === undefined || cause === undefined) return undefined;
  return {
    purpose,
    server: text('server'),
    user: text('user'),
    database: text('database'),
    cause,
    detail: text('detail'),
  };
}

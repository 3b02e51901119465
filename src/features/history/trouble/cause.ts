// Chooses the cause that explains a symptom. Failures are explained by their errors, and waiting requests by what they wait for.
import type { Result } from '../../../core/basics/result.ts';
import type { Trouble } from '../../health/facts/trends.ts';
import { detailParts } from '../details.ts';
import { errorKindNamed } from '../error-kinds.ts';
import type { LoadFinding, LoadReport, Series } from '../model.ts';
import { describeRefusal } from '../refusals.ts';
import { sentences } from '../report/words.ts';
import { largestFirst, total } from '../series.ts';

export type Explanation = Omit<Trouble, 'since_ms' | 'symptom'>;

/** What the leader has seen in the last minute of the trouble. */
export interface Signs {
  /** The errors that make requests count as failing, by kind. */
  readonly errors: Series;
  /** The refusals that lock an application out, by `refusalKey`. */
  readonly refusals: Series;
  /** By `detailKey(kind, message)`. */
  readonly messages: Series;
  readonly isWaiting: boolean;
}

type Load = Pick<LoadReport, 'findings' | 'waits' | 'rates'>;

/** The cluster's history of the period, or why it is missing. */
export type History = Result<Load>;

const QUERY_CHARS = 120;
/** A name in a rarer message may be a value that someone has quoted wrongly. */
const MESSAGES_MIN = 5;
/** A second kind of error is named from this share of the first, which may be routine. */
const SECOND_SHARE = 0.25;
/** These say nothing about what a request on the primary waits for. */
const UNRELATED: ReadonlySet<string> = new Set(['errors', 'lag', 'outage'] satisfies LoadFinding['kind'][]);
/** These are about work that needs the CPU or the disk, which explains no wait for anything else. */
const NEEDS_WAIT: Readonly<Partial<Record<LoadFinding['kind'], readonly string[]>>> = {
  cpu: ['CPU', 'LWLock'],
  logins: ['CPU', 'LWLock'],
  maintenance: ['CPU', 'LWLock', 'IO', 'SyncRep'],
};

export function explanationFor(signs: Signs, history: History): Explanation {
  const [refusal] = largestFirst(signs.refusals);
  const [kind] = largestFirst(signs.errors);
  if (refusal !== undefined && total(signs.refusals) >= total(signs.errors)) return describeRefusal(refusal);
  if (kind === undefined) return waitCause(history) ?? unknownCause(history);
  const error = errorCause(kind, signs);
  if (errorKindNamed(kind).isEffect !== true && !signs.isWaiting) return error;
  const wait = waitCause(history, signs.isWaiting || kind !== 'connections' ? undefined : kind);
  if (wait === undefined) return error;
  const hint = errorKindNamed(kind).isEffect === true ? wait.hint : sentences(error.hint, wait.hint);
  return { ...error, ...wait, cause: sentences(error.cause, wait.cause), hint };
}

function errorCause(kind: string, { errors, messages }: Signs): Explanation {
  const kinds = largestFirst(errors)
    .slice(0, 2)
    .filter((each) => (errors[each] ?? 0) >= SECOND_SHARE * (errors[kind] ?? 0));
  const hints = kinds.map((each) => errorKindNamed(each).hint);
  return {
    cause: sentences(
      ...kinds.map(
        (each) => `${each === kind ? 'They' : 'Others'} fail ${errorPhrase(each, frequentMessage(each, messages))}.`,
      ),
    ),
    hint: sentences(...hints, 'Run "kornakctl logs" for the messages and statements.'),
    error_kind: kind,
  };
}

function frequentMessage(kind: string, messages: Series): string | undefined {
  const key = largestFirst(messages).find((it) => detailParts(it)[0] === kind && (messages[it] ?? 0) >= MESSAGES_MIN);
  return detailParts(key ?? '')[1];
}

/** Completes "They fail ...". */
export function errorPhrase(kind: string, message: string | undefined): string {
  const because = kind === 'other' ? 'with this error' : `because ${errorKindNamed(kind).reason}`;
  if (message !== undefined) return `${because}: ${message}`;
  return kind === 'other' ? 'with an error that is not shown, because it may contain data' : because;
}

function waitCause(history: History, wanted?: LoadFinding['kind']): Explanation | undefined {
  if (history.kind === 'failed') return undefined;
  const finding = history.value.findings.find(({ kind }) =>
    wanted ? kind === wanted : explainsWaits(kind, history.value),
  );
  if (finding === undefined || finding.kind === 'unexplained') return undefined;
  const { summary: cause, query, hint, session } = finding;
  const shown = query && (query.length > QUERY_CHARS ? `${query.slice(0, QUERY_CHARS)}…` : query);
  return { cause, query: shown || undefined, hint, session };
}

function explainsWaits(kind: LoadFinding['kind'], { waits, rates }: Load): boolean {
  const needed = NEEDS_WAIT[kind];
  if (needed === undefined) return !UNRELATED.has(kind);
  const sessions = needed.reduce((sum, wait) => sum + (waits[wait] ?? 0), 0);
  return sessions >= Math.max(1, (total(waits) + (rates.idle_in_transaction ?? 0)) / 2);
}

function unknownCause(history: History): Explanation {
  if (history.kind === 'failed') return { cause: `The cause is unknown, because ${history.why}.` };
  const clues = history.value.findings.find(({ kind }) => kind === 'unexplained')?.hint;
  return { cause: sentences('The cause is unknown.', clues) };
}

import { failed, succeeded } from '../../core/basics/result.ts';
import type { DivergenceRecord } from '../../core/model/divergence-record.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { Problem } from '../../errors/problem.ts';
import type { Handler, Sent } from '../agent-api.ts';
import { type Answer, errorText, json, text } from '../http/answer.ts';
import { forAnyone } from '../status/for-anyone.ts';
import { outcomeProblem } from './outcome-problem.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { lacksSpace } from '../../core/model/healing.ts';

const INVALID_REMOVAL = errorText(400, API_ERRORS.invalidField({ field: 'remove_data', expected: 'true or false' }));

export async function postReinitialize({ body }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const force = body['force'] ?? false;
  const fromLeader = body['from_leader'] ?? body['from-leader'] ?? false;
  if (typeof force !== 'boolean')
    return errorText(400, API_ERRORS.invalidField({ field: 'force', expected: 'true or false' }));
  if (typeof fromLeader !== 'boolean')
    return errorText(400, API_ERRORS.invalidField({ field: 'from_leader', expected: 'true or false' }));
  const removesData = body['remove_data'] ?? false;
  if (typeof removesData !== 'boolean') return INVALID_REMOVAL;
  const outcome = await runtimeApi.reinitialize({ force, fromLeader, ...(removesData && { removesData }) });
  if (outcome.kind === 'done') return text(200, outcome.value);
  const isFull = outcome.kind === 'notDone' && lacksSpace(outcome.why);
  const problem = outcomeProblem(outcome, API_ERRORS.reinitializeRefused);
  return errorText(503, isFull ? { ...problem, code: POSTGRES_ERRORS.noSpaceBeside.code } : problem);
}

export const postReinitializeCheck: Handler<'POST /kornak/reinitialize-check'> = async ({ body }, { runtimeApi }) => {
  const removesData = body['remove_data'] ?? false;
  if (typeof removesData !== 'boolean') return INVALID_REMOVAL;
  return json(200, { obstacle: (await runtimeApi.reinitializeObstacle(removesData)) ?? null });
};

export const getDivergence: Handler<`GET /kornak/divergence${'' | '/:id'}`> = async ({ path }, { runtimeApi }) => {
  const id = idIn(path);
  const records = await runtimeApi.divergences().then(succeeded, (error: unknown) => failed(String(error)));
  if (records.kind === 'failed') return errorText(503, API_ERRORS.divergencesUnreadable({ detail: records.why }));
  if (id === undefined) return json(200, { divergences: records.value.map((each) => forAnyone(lineOf(each))) });
  const record = records.value.find((each) => each.id === id);
  return record === undefined ? errorText(404, API_ERRORS.noSuchDivergence({ id })) : json(200, forAnyone(record));
};

export async function deleteDivergence({ path }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const id = idIn(path);
  if (id === undefined) return errorText(400, API_ERRORS.divergenceIdMissing());
  const outcome = await runtimeApi
    .discardDivergence(id)
    .catch((error: unknown) => leftOver(error) ?? ({ kind: 'notDone', why: String(error) } as const));
  if ('code' in outcome) return errorText(503, outcome);
  if (outcome.kind === 'done') return text(200, `divergence ${id} is discarded`);
  if (outcome.kind === 'absent') return errorText(404, API_ERRORS.noSuchDivergence({ id }));
  return errorText(503, outcomeProblem(outcome, API_ERRORS.divergenceNotDiscarded));
}

/** A discard that left files behind keeps its own error, whose hint says what to do with them. */
function leftOver(error: unknown): Problem | undefined {
  const isLeftOver = error instanceof KornakError && error.problem.code === POSTGRES_ERRORS.filesLeftOver.code;
  return isLeftOver ? error.problem : undefined;
}

/** Everything after the endpoint's path, so that an ID with extra segments matches no record. */
function idIn(path: string): string | undefined {
  const id = path.split('/').slice(3).join('/').replace(/\/$/, '');
  return id === '' ? undefined : id;
}

/** A summary of a record, for the list. */
function lineOf(record: DivergenceRecord): Sent<'GET /kornak/divergence'>['divergences'][number] {
  const { relations, kept, notes, ...line } = record;
  return { ...line, relations: relations.length, notes: notes.length, kept_bytes: kept?.bytes ?? 0 };
}

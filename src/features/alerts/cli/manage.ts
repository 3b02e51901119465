// kornakctl alerts test, silence, unsilence, forget and retry.
import { oneLine } from '../../../core/basics/one-line.ts';
import type { FeatureCall } from '../../../client/feature-client.ts';
import type { Session } from '../../../ctl/session.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { Refusal } from '../../../system/refusal.ts';
import { ALERTS_API } from '../api.ts';
import type { AlertsStatus, TestResponse, TestResult } from '../status.ts';
import { type Answer, ask, membersOf, noAnswer } from './call-members.ts';
import { silenceLine } from './list.ts';
import type { ClusterOption, TestOptions, SilenceOptions } from '../commands.ts';

/** Longer than the longest timeout of a channel. */
const TEST_MS = 55_000;
const STATUS_MS = 8_000;

export async function test({ cluster, channel, member, json }: TestOptions, session: Session): Promise<number> {
  const members = (await membersOf(cluster, session)).filter(({ name }) => name === (member ?? name));
  if (members.length === 0) throw new Refusal(ALERTS_ERRORS.noSuchMember({ name: member ?? '' }));
  const call = { ...ALERTS_API.test, body: { channel }, budgetMs: TEST_MS };
  session.terminal.progress('sending test notifications');
  const answers = await Promise.all(members.map((each) => ask(each, call, session)));
  session.terminal.progress(undefined);
  if (answers.every((answer) => 'problem' in answer))
    throw noAnswer(answers.some(lacksChannel) ? answers.filter(lacksChannel) : answers);
  if (answers.every((answer) => hasNoChannels(answer) || lacksChannel(answer)))
    throw new Refusal(ALERTS_ERRORS.noChannels());
  const results = answers.flatMap(resultsOf);
  if (json === true) session.terminal.out(JSON.stringify(results));
  else for (const result of results) session.terminal.out(oneLine(resultLine(result)));
  return results.some(({ error }) => error !== undefined) ? 1 : 0;
}

type MemberResult = Partial<TestResult> & { readonly member: string };

/** Not every member needs to have every channel. */
function lacksChannel(answer: Answer<TestResponse>): boolean {
  return 'problem' in answer && answer.problem.code === ALERTS_ERRORS.noSuchChannel.code;
}

function hasNoChannels(answer: Answer<TestResponse>): boolean {
  return 'body' in answer && answer.body.results.length === 0;
}

function resultsOf(answer: Answer<TestResponse>): readonly MemberResult[] {
  const { member } = answer;
  if (hasNoChannels(answer)) return [{ member, error: ALERTS_ERRORS.noChannels().message }];
  if ('body' in answer) return answer.body.results.map((result) => ({ member, ...result }));
  return lacksChannel(answer) ? [] : [{ member, error: answer.problem.message }];
}

function resultLine({ member, channel, target, duration_ms: ms, error }: MemberResult): string {
  const route = channel === undefined ? member : `${channel} (${target}) from ${member}`;
  return error === undefined ? `ok      ${route}: delivered in ${ms} ms` : `FAILED  ${route}: ${error}`;
}

export async function silence(alert: string, options: SilenceOptions, session: Session): Promise<number> {
  const { member, reason } = options;
  const body = { alert, member, reason, seconds: options.for / 1000 };
  const created = await change({ ...ALERTS_API.silence, body }, options, session);
  session.terminal.out(silenceLine(created));
  return 0;
}

export async function unsilence(id: string, options: ClusterOption, session: Session): Promise<number> {
  await change({ ...ALERTS_API.endSilence, params: { id } }, options, session);
  session.terminal.out(oneLine(`Silence ${id} has ended`));
  return 0;
}

export async function forget(member: string, options: ClusterOption, session: Session): Promise<number> {
  await change({ ...ALERTS_API.forget, body: { member } }, options, session);
  session.terminal.out(oneLine(`Member ${member} is no longer expected; its alerts will be resolved`));
  return 0;
}

export async function retry(id: string, options: ClusterOption, session: Session): Promise<number> {
  const { work } = await change({ ...ALERTS_API.retry, body: { id } }, options, session);
  session.terminal.out(oneLine(`No longer suspended: ${work}`));
  return 0;
}

/** Sends the change once, to the first member that answers a read. That member passes it on. */
async function change<Body>(call: FeatureCall<Body>, { cluster }: ClusterOption, session: Session): Promise<Body> {
  const failures: Answer<AlertsStatus>[] = [];
  for (const member of await membersOf(cluster, session)) {
    const status = await ask(member, { ...ALERTS_API.status, budgetMs: STATUS_MS }, session);
    failures.push(status);
    if ('problem' in status) continue;
    const answer = await ask<Body>(member, call, session);
    if ('problem' in answer) throw new Refusal(answer.problem);
    return answer.body;
  }
  throw noAnswer(failures);
}

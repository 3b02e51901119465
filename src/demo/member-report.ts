// Reads an agent's status and cluster view from its REST API. Any field may be missing.
import { decodeResponse } from '../client/call-agent.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { countField, recordFromJson, recordsField, textField } from '../core/layout/fields.ts';
import { JOB_KINDS } from '../core/model/job-kinds.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { LOOPBACK } from '../local/network/host.ts';
import { RESTAPI_USER, type MemberPlace } from './member-file.ts';

export interface ReportedEvent {
  readonly kind: string;
  readonly member: string;
  readonly wallAt: string;
  readonly rule: string;
  readonly text: string;
}

/** An agent's state, and the reason for its last decision. */
export interface MemberReport {
  readonly role: string;
  readonly state: string;
  readonly why: string;
  /** The running job and its progress, such as `creating the replica: 41 %`. */
  readonly job: string | undefined;
  readonly events: readonly ReportedEvent[];
}

/** One member in `GET /cluster`. */
export interface ListedMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly timeline: number | undefined;
  readonly lagBytes: number | undefined;
}

const ANSWERS_WITHIN_MS = 800;
const SWITCHOVER_WITHIN_MS = 30_000;
const BODY_CHARACTERS_MAX = 2_000_000;

export async function fetchReport(member: MemberPlace): Promise<MemberReport | undefined> {
  const explanation = decodeResponse('GET /kornak/explain', await getJson(member, '/kornak/explain'));
  if (explanation === undefined) return undefined;
  const { role = '', state = '', why = '', job, events = [] } = explanation;
  return {
    role,
    state,
    why,
    job: job && jobText(job.kind, job.percent === undefined ? job.progress : `${Math.round(job.percent)} %`),
    events: events.map((event) => Object.assign({ kind: '', member: '', wallAt: '', rule: '', text: '' }, event)),
  };
}

export async function fetchCluster(member: MemberPlace): Promise<readonly ListedMember[] | undefined> {
  const fields = await getJson(member, '/cluster');
  return fields && recordsField(fields, 'members').flatMap(listedFrom);
}

/** Returns the response body, or the error message if the request failed. */
export async function requestSwitchover(leader: MemberPlace, password: string): Promise<string> {
  try {
    const answer = await fetch(urlOf(leader, '/switchover'), {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        authorization: `Basic ${Buffer.from(`${RESTAPI_USER}:${password}`).toString('base64')}`,
      },
      body: JSON.stringify({ leader: leader.name }),
      signal: AbortSignal.timeout(SWITCHOVER_WITHIN_MS),
    });
    return (await answer.text()).trim();
  } catch (error) {
    return reasonOf(error);
  }
}

async function getJson(member: MemberPlace, path: string): Promise<JsonRecord | undefined> {
  try {
    const answer = await fetch(urlOf(member, path), { signal: AbortSignal.timeout(ANSWERS_WITHIN_MS) });
    const text = await answer.text();
    return answer.ok && text.length <= BODY_CHARACTERS_MAX ? recordFromJson(text) : undefined;
  } catch {
    return undefined;
  }
}

function urlOf(member: MemberPlace, path: string): string {
  return `http://${LOOPBACK}:${member.ports.restapi}${path}`;
}

function listedFrom(fields: JsonRecord): readonly ListedMember[] {
  const [name, role = '', state = ''] = ['name', 'role', 'state'].map((field) => textField(fields, field));
  const timeline = countField(fields, 'timeline');
  const lagBytes = countField(fields, 'lag');
  return name === undefined ? [] : [{ name, role, state, timeline, lagBytes }];
}

function jobText(kind: string | undefined, progress: string | undefined): string {
  const activity = Object.entries(JOB_KINDS).find(([each]) => each === kind)?.[1].activity ?? 'working';
  return progress === undefined ? activity : `${activity}: ${progress}`;
}

// kornakctl check: a plugin for Nagios and compatible systems. Whatever happens, it prints one line.
import { probeMember } from '../../../client/members/probe.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { fetchReport } from '../report.ts';
import { locateMembers } from './call-members.ts';
import { CHECK_STATES, checkLine, checkResult, type CheckResult, type MemberAnswer } from './check-result.ts';
import type { CheckOptions } from '../commands.ts';

const TIMEOUT_MS_MAX = 600_000;
/** Shares of the timeout: for each of etcd, the local member and the probes, and for everything. The rest is for the start. */
const STEP_SHARE = 0.28;
const TOTAL_SHARE = 0.9;

export async function check(options: CheckOptions, open: () => Promise<Session>, terminal: Terminal): Promise<number> {
  const result = await examine(options, open).catch((error: unknown): CheckResult => {
    const code = error instanceof KornakError ? ` (${error.problem.code})` : '';
    const summary = `${reasonOf(error)}${code}`;
    return { state: 'UNKNOWN', summary, problems: [], performance: {} };
  });
  terminal.out(options.json === true ? JSON.stringify(result) : checkLine(result));
  return CHECK_STATES.indexOf(result.state);
}

async function examine(options: CheckOptions, open: () => Promise<Session>): Promise<CheckResult> {
  const timeoutMs = Math.min(options.timeout, TIMEOUT_MS_MAX);
  const endMs = performance.now() + TOTAL_SHARE * timeoutMs;
  const stepMs = STEP_SHARE * timeoutMs;
  const session = await open();
  const cluster = namedCluster(options.cluster, session);
  const located = await locateMembers(cluster, session, options.memberUrl, stepMs);
  const answerOf = async (member: Member): Promise<MemberAnswer> => {
    const probe = await probeMember(member, session, { budgetMs: stepMs, checksLock: true });
    if (probe.status === undefined) return { probe, report: { why: probe.why ?? '' } };
    const budgetMs = Math.max(1, endMs - performance.now());
    return { probe, report: await fetchReport(member.data.apiUrl ?? '', session.callApi, { fresh: 'true' }, budgetMs) };
  };
  return checkResult(located, await Promise.all(located.members.map(answerOf)));
}

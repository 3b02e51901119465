// demote-cluster and promote-cluster: change the dynamic configuration and wait until it has taken effect.
import { z } from 'zod';
import { endpointsOf } from '../../../client/endpoint.ts';
import { followsLeader } from '../../../client/members/roles.ts';
import { waitingNote } from '../../../core/explain/without-standby.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { isStandbyCluster } from '../../../core/settings/is-standby-cluster.ts';
import { lacksStandby } from '../../../core/topology/possible-standby.ts';
import { callMember, failureDetail } from '../../../client/call-member.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { isRecord } from '../../../core/basics/json-record.ts';
import { OPERATION_ERRORS } from '../../../errors/operations.ts';
import { localSeconds } from '../../output/local-time.ts';
import { namedCluster, tryRead, readExisting } from '../../../client/read-cluster.ts';
import { printedMembers } from '../../output/print-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { ClusterReading } from '../../../client/client.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import { PrintedFailure, runRequest } from '../../run-operation.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { printFailure } from '../../output/print-failure.ts';
import { checkSource } from './source-check.ts';
import { refusalDuringSwitch } from '../../../core/model/cluster-switch.ts';
import type { ChangeOptions } from './command.ts';

/** The requested change, and the words for it in messages. */
interface Change {
  readonly verb: 'demote' | 'promote';
  readonly noun: 'demotion' | 'promotion';
  readonly role: 'standby_leader' | 'primary';
  readonly patch: Readonly<Record<string, unknown>>;
}

const CALL_MS = 10_000;
const TAKEOVER_MS = 60_000;
const PACE_MS = 1_000;
/** The leader may have to clone the remote cluster. After this time, the user can follow it with kornakctl list. */
const WAIT_MS = 600_000;
const TWO_PRIMARIES_WARNING =
  'Warning: this command does not stop the remote cluster. While it accepts writes there are two primaries, and its writes are not replicated here.';

/** Converts the cluster to a standby cluster. Returns when it has a standby leader and the previous leader is running. */
export async function demoteCluster(options: ChangeOptions, session: Session): Promise<number> {
  const { host, port, restoreCommand, primarySlotName, applicationName } = options;
  if (host === undefined && port === undefined && restoreCommand === undefined)
    throw new Refusal(CTL_ERRORS.standbyTargetRequired());
  const given = {
    host,
    port,
    primary_slot_name: primarySlotName,
    application_name: applicationName,
    restore_command: restoreCommand,
  };
  const section = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const patch = { standby_cluster: section };
  const [refusal] = decodeDynamicConfig(patch).warnings;
  if (refusal !== undefined) throw new Refusal(CTL_ERRORS.invalidStandbyTarget({ detail: refusal }));
  return await change({ verb: 'demote', noun: 'demotion', role: 'standby_leader', patch }, options, session);
}

/** Promotes a standby cluster. Returns when its leader accepts writes. */
export async function promoteCluster(options: ChangeOptions, session: Session): Promise<number> {
  const patch = { standby_cluster: null };
  return await change({ verb: 'promote', noun: 'promotion', role: 'primary', patch }, options, session);
}

async function change(wanted: Change, options: ChangeOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const reading = await readExisting(cluster, session);
  const unfinished = refusalDuringSwitch(reading.view, `${wanted.verb} the cluster`);
  if (unfinished !== undefined) throw new Refusal(unfinished);
  const leader = leaderMember(reading.view);
  if (leader === undefined) throw new Refusal(CTL_ERRORS.noLeaderToChange({ change: wanted.noun }));
  if (isStandbyCluster(reading.config ?? {}) === (wanted.verb === 'demote'))
    return repeated(wanted, { cluster, before: leader.name, reading }, options, session);
  terminal.table(printedMembers({ cluster, view: reading.view, format: 'pretty' }));
  const danger = wanted.verb === 'promote' ? await reviewSource(cluster, leader, options, session) : '';
  if (wanted.verb === 'promote') warnOfWaitingCommits(reading, leader, session);
  const question = `${danger}Are you sure you want to ${wanted.verb} ${cluster} cluster?`;
  const declined = CTL_ERRORS.declined({ action: `cluster ${wanted.noun}` });
  if (!(await confirmPlan({ action: `${wanted.verb} cluster ${cluster}`, question, declined }, options, terminal)))
    return 0;
  return runRequest(session, { cluster, kind: `cluster ${wanted.noun}` }, async () => {
    await request(wanted, cluster, leader, session);
    const after = await reached(wanted, { cluster, before: leader.name }, session);
    if (after === undefined) throw new PrintedFailure(OPERATION_ERRORS.unconfirmed({ change: wanted.noun }), 1);
    if (wanted.verb === 'promote') await settleArchive(after, options, session);
  });
}

/** The configuration already has the change. An earlier request may still be taking effect, so this waits as that one did. */
async function repeated(
  wanted: Change,
  place: ChangeTarget & { readonly reading: ClusterReading },
  options: ChangeOptions,
  session: Session,
): Promise<number> {
  if (session.isPatronictl === true) throw new Refusal(CTL_ERRORS.alreadyInState());
  const unapplied = unappliedOption(wanted, place.reading, options);
  if (unapplied !== undefined)
    throw new Refusal(CTL_ERRORS.optionNotApplied({ cluster: place.cluster, state: `${wanted.verb}d`, ...unapplied }));
  if (options.dryRun !== true && !isReached(wanted, place, place.reading))
    return (await reached(wanted, place, session)) === undefined ? 1 : 0;
  session.terminal.out(CTL_ERRORS.alreadyInState().message);
  return 0;
}

function unappliedOption({ patch }: Change, { config }: ClusterReading, { takeOverArchive }: ChangeOptions) {
  if (takeOverArchive === true) return { option: '--take-over-archive', remedy: 'run "kornakctl backup take-over"' };
  const asked = patch['standby_cluster'];
  const current = config?.['standby_cluster'];
  if (!isRecord(asked) || !isRecord(current)) return undefined;
  const key = Object.keys(asked).find((each) => String(asked[each]) !== String(current[each]));
  if (key === undefined) return undefined;
  return {
    option: `--${key.replaceAll('_', '-')}`,
    remedy: `change standby_cluster.${key} with "kornakctl edit-config"`,
  };
}

function warnOfWaitingCommits({ view, config: current }: ClusterReading, leader: Member, { terminal }: Session): void {
  const { config } = decodeDynamicConfig({ ...current, standby_cluster: undefined });
  const streaming = view.members.filter(({ data }) => followsLeader(data));
  const note = waitingNote(config);
  if (note !== undefined && lacksStandby(leader, streaming, config))
    terminal.talk(`Warning: no replica can be a synchronous standby now. ${note}`);
}

async function request(wanted: Change, cluster: string, leader: Member, session: Session): Promise<void> {
  const reply = await callMember(
    leader,
    { method: 'PATCH', path: '/config', body: wanted.patch, budgetMs: CALL_MS },
    session,
  );
  if (reply.kind === 'answered' && reply.status === 200) return;
  const detail = failureDetail(reply);
  printFailure(`Failed to ${wanted.verb} ${cluster} cluster: ${detail}`, reply, session.terminal);
  throw new PrintedFailure(OPERATION_ERRORS.requestFailed({ member: leader.name, detail }), refusedExit(session));
}

/** Runs after the promotion, so that a repository can never delay or prevent it. */
async function settleArchive(
  { view, config }: ClusterReading,
  options: ChangeOptions,
  session: Session,
): Promise<void> {
  const { terminal } = session;
  const leader = leaderMember(view);
  const own = config?.['kornak'];
  if (options.takeOverArchive !== true || leader === undefined) {
    if (isRecord(own) && own['backup'] !== undefined)
      terminal.talk(
        'Run "kornakctl backup status": if this cluster shares the stanza of its source, it does not archive yet.',
      );
    return;
  }
  const endpoint = endpointsOf('backup').endpoint('POST', '/take-over', z.object({ stanza: z.string() }));
  const call = { ...endpoint, body: {}, budgetMs: TAKEOVER_MS };
  try {
    terminal.out(`This cluster archives into stanza ${(await callFeature(session, leader, call)).stanza}`);
  } catch (error) {
    terminal.talk('The cluster is promoted, but the takeover failed. To repeat it, run "kornakctl backup take-over".');
    throw error;
  }
}

/** Warns about a source that may accept writes, or refuses. Returns the text to put before the question. */
async function reviewSource(
  cluster: string,
  leader: Member,
  options: ChangeOptions,
  session: Session,
): Promise<string> {
  const { terminal } = session;
  const source = await checkSource(leader, session);
  if (source.kind === 'primary') {
    const { address } = source;
    if (options.requireSourceStopped === true) throw new Refusal(CTL_ERRORS.sourceIsPrimary({ cluster, address }));
    terminal.talk(
      `Warning: the source ${address} is still a primary, and this command does not stop it. There will be two primaries, and its writes will not be replicated here.`,
    );
    return `The source ${address} is still a primary. `;
  }
  if (source.kind === 'unknown' && options.requireSourceStopped === true)
    throw new Refusal(CTL_ERRORS.sourceUnknown({ cluster, detail: source.why }));
  terminal.talk(TWO_PRIMARIES_WARNING);
  terminal.talk(
    source.kind === 'unknown'
      ? `The state of the source is unknown: ${source.why}`
      : 'Every host in standby_cluster is now stopped or a standby.',
  );
  return '';
}

interface ChangeTarget {
  readonly cluster: string;
  /** The leader before the change. */
  readonly before: string;
}

async function reached(wanted: Change, place: ChangeTarget, session: Session): Promise<ClusterReading | undefined> {
  const { terminal } = session;
  const { cluster } = place;
  const startedMs = terminal.now().getTime();
  for (;;) {
    await terminal.sleep(PACE_MS);
    // The configuration is already changed, so keep waiting through a brief etcd outage.
    const reading = await tryRead(cluster, session);
    if (!('why' in reading) && isReached(wanted, place, reading)) {
      terminal.out(`${localSeconds(terminal.now())} cluster is successfully ${wanted.verb}d`);
      terminal.table(printedMembers({ cluster, view: reading.view, format: 'pretty' }));
      if (wanted.verb === 'demote') terminal.talk(beforePromoting(leaderMember(reading.view)));
      return reading;
    }
    terminal.out(
      `${localSeconds(terminal.now())} ${'why' in reading ? reading.why : progressText(wanted, place, reading)}`,
    );
    if (terminal.now().getTime() - startedMs >= WAIT_MS) {
      terminal.out(
        `The configuration was changed, but the cluster has not been ${wanted.verb}d after ${WAIT_MS / 60_000} minutes; follow it with "kornakctl list"`,
      );
      return undefined;
    }
  }
}

/** The remote cluster's position is not visible from here. WAL that it lacks when it is promoted is rewound on this cluster. */
function beforePromoting(leader: Member | undefined): string {
  const end = leader?.data.xlogLocation;
  const upTo = end === undefined ? '' : `, up to ${lsnToText(end)}`;
  return `Before you promote the remote cluster, check that it has received all WAL from this cluster${upTo}. Any WAL that it lacks will be lost.`;
}

function isReached({ verb, role }: Change, { before }: ChangeTarget, { view }: ClusterReading): boolean {
  const data = leaderMember(view)?.data;
  const previous = view.members.find(({ name }) => name === before)?.data;
  const isBack = verb === 'promote' || previous === undefined || previous.state === 'running';
  return data?.role === role && data.state === 'running' && isBack;
}

function progressText({ verb }: Change, { before }: ChangeTarget, { view }: ClusterReading): string {
  const leader = leaderMember(view);
  const { role = 'None', state = 'None' } = leader?.data ?? {};
  const previous = view.members.find(({ name }) => name === before);
  const ofPrevious =
    verb === 'demote' && previous !== undefined && previous.name !== leader?.name
      ? `, previous leader state: '${previous.data.state}'`
      : '';
  const isUnlocked = leader === undefined ? 'True' : 'False';
  return `cluster is unlocked: ${isUnlocked}, leader role: ${role}, leader state: ${state}${ofPrevious}`;
}

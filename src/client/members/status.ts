// Decodes the status document of `GET /patroni` and the health checks. Any version of Patroni or Kornak may have written it.
import { peerFields, type ReportedWork, workIn } from '../../api/peers/peer-status.ts';
import { countField, recordField, recordsField, textField } from '../../core/layout/fields.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Lsn } from '../../core/model/lsn.ts';
import type { PeerStatus } from '../../core/model/observation.ts';

/** What a member reports about itself. A field that is missing or invalid is undefined, false or empty. */
export interface MemberStatus extends PeerStatus {
  readonly name: string | undefined;
  readonly scope: string | undefined;
  /** For Kornak, the version of Patroni that it is compatible with. */
  readonly agentVersion: string | undefined;
  readonly serverVersion: number | undefined;
  readonly systemId: string | undefined;
  readonly startedAt: string | undefined;
  /** A primary's end of WAL, or what a standby has replayed. Undefined unless PostgreSQL answers queries. */
  readonly lsn: Lsn | undefined;
  readonly isReplayPaused: boolean;
  readonly senders: readonly { readonly name: string; readonly state: string; readonly syncState: string }[];
  /** `{parameter: {old_value, new_value}}` if a restart is pending. Older versions of Patroni name no parameters. */
  readonly pendingRestart: JsonRecord | undefined;
  /** It is not known yet whether a change of settings needs a restart. */
  readonly isTestingSettings: boolean;
  readonly isPaused: boolean;
  /** The member sees no leader lock. */
  readonly isUnlocked: boolean;
  readonly isFailsafe: boolean;
  /** When etcd last answered the member, by its own clock, or 0. */
  readonly etcdSeenAtMs: number;
  readonly job: { readonly progress: string | undefined; readonly percent: number | undefined };
  readonly work: ReportedWork;
  readonly repair: { readonly why: string | undefined; readonly attempt: number | undefined };
}

/** Undefined if it is not a status document. */
export function memberStatusFrom(document: JsonRecord): MemberStatus | undefined {
  if (textField(document, 'state') === undefined) return undefined;
  const peer = peerFields(document);
  const agent = recordField(document, 'patroni');
  const kornak = recordField(document, 'kornak');
  const job = recordField(kornak, 'job');
  const repair = recordField(kornak, 'healing');
  return {
    ...peer,
    name: nameField(agent, 'name'),
    scope: nameField(agent, 'scope'),
    agentVersion: textField(agent, 'version'),
    serverVersion: countField(document, 'server_version'),
    systemId: textField(document, 'database_system_identifier'),
    startedAt: textField(document, 'postmaster_start_time'),
    lsn: peer.location ?? peer.replayedLsn,
    isReplayPaused: recordField(document, 'xlog')['paused'] === true,
    senders: recordsField(document, 'replication').map((sender) => ({
      name: textField(sender, 'application_name') ?? '',
      state: textField(sender, 'state') ?? '',
      syncState: textField(sender, 'sync_state') ?? '',
    })),
    pendingRestart: document['pending_restart'] === true ? recordField(document, 'pending_restart_reason') : undefined,
    isTestingSettings: kornak['testing_settings'] === true,
    isPaused: document['pause'] === true,
    isUnlocked: document['cluster_unlocked'] === true,
    isFailsafe: document['failsafe_mode_is_active'] === true,
    etcdSeenAtMs: (countField(document, 'dcs_last_seen') ?? 0) * 1000,
    job: { progress: textField(job, 'progress'), percent: countField(job, 'percent') },
    work: workIn(document),
    repair: { why: textField(repair, 'why'), attempt: countField(repair, 'try') },
  };
}

/** Patroni reports a name that YAML has read as a number as that number. */
function nameField(record: JsonRecord, name: string): string | undefined {
  return typeof record[name] === 'number' ? String(record[name]) : textField(record, name);
}

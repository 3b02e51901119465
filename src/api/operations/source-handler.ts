import { API_ERRORS } from '../../errors/api.ts';
import type { Handler, Sent } from '../agent-api.ts';
import { errorText, json } from '../http/answer.ts';
import { unfinishedSwitch } from '../../core/model/cluster-switch.ts';
import type { SqlStatus } from '../../core/model/local-postgres.ts';
import { known } from '../../core/model/seen.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { serversOf } from '../../core/topology/upstream.ts';

export const getSwitchReport: Handler<'GET /kornak/cluster-switch'> = (_, { runtimeApi }) => {
  const snapshot = runtimeApi.snapshot();
  if (snapshot === undefined) return errorText(503, API_ERRORS.starting());
  const { cluster, lease, job, postgres } = snapshot.observation;
  const sql = known(postgres.sql);
  return json(200, {
    revision: known(cluster)?.clusterSwitch?.revision ?? 0,
    term: lease.kind === 'held' ? lease.term : undefined,
    busy: job !== undefined || snapshot.rule === 'C05',
    ...(sql && serverFields(sql)),
  });
};

function serverFields(sql: SqlStatus): Partial<Sent<'GET /kornak/cluster-switch'>> {
  const common = {
    server: sql.kind,
    timeline: sql.timeline,
    senders: sql.senders.map(({ name }) => name),
    logical_slots: sql.slots.filter(({ kind }) => kind === 'logical').map(({ name }) => name),
  };
  if (sql.kind === 'primary') return { ...common, lsn: sql.flushLsn };
  const lsn = sql.replayedAll ? sql.receivedLsn : undefined;
  return { ...common, lsn, replayed_lsn: sql.replayedLsn, streaming: sql.receiver?.status === 'streaming' };
}

/** Connects only to the hosts in `standby_cluster`, or those that a prepared switchover will put there. The request cannot name another. */
export const getSource: Handler<'GET /kornak/source'> = async (_, { situation, runtimeApi }) => {
  if (situation === undefined) return errorText(503, API_ERRORS.starting());
  const planned = { standby_cluster: unfinishedSwitch(situation.view)?.reverse };
  const source = situation.config.standbyCluster ?? decodeDynamicConfig(planned).config.standbyCluster;
  const addresses = source?.host === undefined ? [] : serversOf({ ...source, host: source.host });
  const servers = addresses.map(async (address) => ({ ...address, ...(await runtimeApi.remoteState(address)) }));
  return json(200, await Promise.all(servers));
};

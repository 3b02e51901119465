// Warns about a layout that would not survive the loss of a site, wherever the primary is at that time.
import { canTakeOver } from '../../client/members/roles.ts';
import { keepsMajority } from '../../core/explain/site-loss.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { siteNames, wantsRemote } from '../../core/model/sites.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { blocksCommits } from '../../core/topology/possible-standby.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { configPatch, initialConfig } from '../render/dynamic-config.ts';

/** `current` is /config, if the cluster exists. */
export function* siteNotes(blueprint: Blueprint, current: JsonRecord | undefined): Generator<string> {
  const { hosts, existingEtcd } = blueprint.spec;
  const sites = siteNames(hosts);
  if (sites.length < 2) return;
  const planned =
    current === undefined ? initialConfig(blueprint) : mergePatch(current, configPatch(current, blueprint)).value;
  const { config } = decodeDynamicConfig(planned);
  for (const site of sites)
    for (const reason of outages(site, hosts, config))
      yield `The cluster would not survive the loss of site ${site}: ${reason}`;
  const risk = "The loss of the primary's site could lose commits";
  if (config.synchronousMode === 'off') yield `${risk}. Set postgresql.synchronous_mode to on or quorum.`;
  else if (!wantsRemote(config.synchronousCrossSite))
    yield `${risk}, and leave no member that may take over. Set postgresql.synchronous_cross_site to prefer_remote.`;
  if (existingEtcd !== undefined)
    yield 'Setup does not know the sites of the existing etcd. Each site must have fewer than half of its members.';
}

function* outages(site: string, hosts: readonly Host[], config: DynamicConfig): Generator<string> {
  const etcd = hostsWith('etcd', hosts).map((host) => host.site);
  if (etcd.length > 0 && keepsMajority({ size: etcd.length, sites: etcd }, site) === false)
    yield 'etcd would lose its majority. Spread etcd.hosts over three sites; a small machine that runs only etcd is enough in the third.';
  const nodes = hostsWith('database', hosts)
    .filter((host) => host.site !== site)
    .map((host) => ({ name: host.name, data: host }));
  const able = nodes.filter(({ data }) => canTakeOver(data, config));
  if (able.length === 0) yield 'no node in another site can be promoted. Add one, or change its tags.';
  else if (able.some((node) => blocksCommits(node, nodes, config)))
    yield config.synchronousModeStrict
      ? 'no synchronous standby would remain, so synchronous_mode_strict would block commits. Add a node that synchronous_cross_site allows.'
      : 'no synchronous standby would remain, so commits would wait until you run "kornakctl continue-alone". Add a node in another site, or set postgresql.require_standby to false.';
  const proxies = hostsWith('proxy', hosts);
  if (proxies.length > 0 && proxies.every((host) => host.site === site))
    yield 'it has all proxies. Add a host in another site to proxy.hosts.';
}

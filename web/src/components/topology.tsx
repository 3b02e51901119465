// The diagram. It is a nested list whose lines are drawn with CSS, so it reflows on a phone and a screen reader can follow it.
import type { ComponentChildren } from 'preact';
import { sizeText } from '../../../src/core/model/units.ts';
import { capitalized, clock } from '../format.ts';
import type { Level, MemberRow, Overview, Proxy, ProxyHost, Report, Reports, SharedAddress } from '../protocol.ts';
import { Icon, type IconName } from './icon.tsx';
import { Status } from './status.tsx';

const MODES = { sync: 'Synchronous', quorum: 'Quorum', async: 'Asynchronous' } as const;
const ADDRESS_KINDS = { virtualIp: 'Virtual IP', loadBalancer: 'Load balancer' } as const;

export function Topology({
  overview,
  reports,
}: {
  readonly overview: Overview;
  readonly reports: Reports | undefined;
}) {
  const proxies = current(reports?.proxies) ?? [];
  const addresses = current(reports?.addresses) ?? [];
  const probed = current(reports?.availability)?.shared;
  const { members } = overview;
  const leader = members.find(({ name }) => name === overview.leader);
  const followers = members.filter((member) => member !== leader);
  return (
    <div class="topology" tabIndex={0} role="region" aria-label="Diagram of the cluster">
      {addresses.length > 0 && (
        <ul class="addresses" aria-label="Addresses for clients">
          {addresses.map((each) => (
            <AddressNode key={each.kind} {...each} {...probed?.[each.kind]} hasLeader={leader !== undefined} />
          ))}
        </ul>
      )}
      {proxies.length > 0 && (
        <ul class="proxies" aria-label="Proxies">
          {proxies.map((host) => (
            <ProxyNode
              key={host.host}
              host={{ ...host, proxies: host.proxies.map((it) => withTargetState(it, overview)) }}
              leader={leader?.name}
            />
          ))}
        </ul>
      )}
      <div class="trunk">
        <div class="leader" data-testid="leader">
          {leader ? (
            <MemberNode member={leader} />
          ) : (
            <Node icon="database" name="No leader" level="critical" state="No writes" />
          )}
        </div>
        <Etcd overview={overview} />
      </div>
      <Followers all={followers} members={followers.filter((member) => isRoot(member, followers))} />
    </div>
  );
}

function current<Value>(report: Report<Value> | undefined): Value | undefined {
  return report?.state === 'ok' ? report.value : undefined;
}

interface AddressProps extends SharedAddress {
  readonly endpoints?: number;
  readonly working?: number;
  readonly hasLeader: boolean;
}

function AddressNode(props: AddressProps) {
  const { kind, address, holders } = props;
  return (
    <li>
      <Node icon="proxy" name={ADDRESS_KINDS[kind]} {...addressState(props)}>
        {address}
        {holders.length > 0 && ` on ${holders.join(', ')}`}
      </Node>
    </li>
  );
}

function addressState({
  holders,
  endpoints = 0,
  working = 0,
  hasLeader,
}: AddressProps): Pick<NodeProps, 'level' | 'state'> {
  if (holders.length > 1) return { level: 'critical', state: 'On several hosts' };
  if (!hasLeader) return { level: 'critical', state: 'No writes' };
  if (endpoints === 0) return { level: 'info', state: 'Not verified' };
  if (working === endpoints) return { level: 'ok', state: 'Reachable' };
  return { level: working === 0 ? 'critical' : 'warning', state: `${working} of ${endpoints} ports work` };
}

/** A proxy reports only where it points. Whether that leads anywhere is known from the members, and sooner. */
function withTargetState(proxy: Proxy, { members, leader }: Overview): Proxy {
  const { level, text, target = leader } = proxy;
  if (level !== 'ok') return proxy;
  const state = members.find(({ name }) => name === target)?.state ?? 'down';
  if (state === 'running' && target === leader) return proxy;
  const why = ['running', 'streaming'].includes(state) ? 'is not the leader' : `is ${state}`;
  return { ...proxy, level: 'critical', text: `${text}, which ${proxy.target === undefined ? 'has no primary' : why}` };
}

function ProxyNode({
  host: { host, proxies },
  leader,
}: {
  readonly host: ProxyHost;
  readonly leader: string | undefined;
}) {
  const level =
    (['critical', 'warning'] as const).find((each) => proxies.some((proxy) => proxy.level === each)) ?? 'ok';
  const isBroken = level === 'critical' || proxies.some(({ target = leader }) => target !== leader);
  return (
    <li class={isBroken ? 'broken' : undefined}>
      <div class={`node node-${level}`}>
        <div class="node-head">
          <Icon name="proxy" />
          <b>{host}</b>
          <span class="tag">Proxy</span>
        </div>
        {proxies.map((proxy) => (
          <div class="node-state">
            <Status level={proxy.level}>{proxy.text}</Status>
          </div>
        ))}
      </div>
      <span class="wire" />
    </li>
  );
}

/** True unless the member hangs below another follower. Tags can name upstreams that form a loop, whose members are all roots. */
function isRoot(member: MemberRow, followers: readonly MemberRow[]): boolean {
  const upstreamOf = (child: MemberRow | undefined) => followers.find(({ name }) => name === child?.upstream);
  let ancestor = upstreamOf(member);
  if (ancestor === undefined) return true;
  for (let hops = 0; hops < followers.length && ancestor !== member; hops += 1) ancestor = upstreamOf(ancestor);
  return ancestor === member;
}

function Followers({ all, members }: { readonly all: readonly MemberRow[]; readonly members: readonly MemberRow[] }) {
  if (members.length === 0) return null;
  return (
    <ul class="followers" aria-label="Replicas">
      {members.map((member) => (
        <li key={member.name} class={member.mode ?? 'broken'}>
          <div class="link">
            <span class="link-label">
              <b>{member.mode === undefined ? 'Not streaming' : MODES[member.mode]}</b>
              {member.lagBytes !== undefined && <span>lag {sizeText(member.lagBytes)}</span>}
            </span>
          </div>
          <MemberNode member={member} />
          <Followers all={all} members={all.filter((it) => it.upstream === member.name && !isRoot(it, all))} />
        </li>
      ))}
    </ul>
  );
}

function MemberNode({ member }: { readonly member: MemberRow }) {
  const { name, site, role, level, state, timeline, pendingRestart } = member;
  const notes = [site && `site ${site}`, timeline && `timeline ${timeline}`, pendingRestart && 'restart pending'];
  return (
    <Node
      icon="database"
      name={name}
      role={role === 'unknown' ? undefined : role}
      level={level}
      state={capitalized(state)}
    >
      {notes.filter(Boolean).join(' · ')}
    </Node>
  );
}

function Etcd({ overview: { etcd, leader } }: { readonly overview: Overview }) {
  const { isReachable, isFailsafe, lastSeenAt, degraded } = etcd;
  const label = isFailsafe
    ? 'Failsafe mode'
    : !isReachable
      ? 'Lock unknown'
      : leader === undefined
        ? 'Lock is free'
        : 'Leader lock';
  return (
    <div class={isReachable && leader !== undefined ? 'etcd' : 'etcd broken'}>
      <div class="link">
        <span class="link-label">{label}</span>
      </div>
      <Node
        icon="lock"
        name="etcd"
        level={isReachable ? (degraded === undefined ? 'ok' : 'warning') : 'critical'}
        state={isReachable ? (degraded ?? 'Reachable') : 'Unreachable'}
      >
        {lastSeenAt !== undefined && `since ${clock(lastSeenAt)}`}
      </Node>
    </div>
  );
}

interface NodeProps {
  readonly icon: IconName;
  readonly name: string;
  readonly role?: string | undefined;
  readonly level: Level | 'info';
  readonly state: string;
  readonly children?: ComponentChildren;
}

function Node({ icon, name, role, level, state, children }: NodeProps) {
  return (
    <div class={`node node-${level}`}>
      <div class="node-head">
        <Icon name={icon} />
        <b>{name}</b>
        {role !== undefined && <span class={role === 'replica' ? 'tag' : 'tag strong'}>{capitalized(role)}</span>}
      </div>
      <div class="node-state">
        <Status level={level}>{state}</Status>
        <span class="muted">{children}</span>
      </div>
    </div>
  );
}

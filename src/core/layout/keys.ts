/** The etcd keys of one cluster. The names are shared with Patroni and with other tools that read them. */
export interface Keys {
  /** Ends in a slash; every key starts with it. */
  readonly prefix: string;
  readonly leader: string;
  readonly config: string;
  readonly initialize: string;
  readonly sync: string;
  readonly failover: string;
  readonly status: string;
  /** Written by Patroni before 2.1 instead of `status`. */
  readonly optime: string;
  readonly history: string;
  readonly failsafe: string;
  /** All member keys start with it. */
  readonly members: string;
  /** Kornak's own keys, which Patroni ignores. */
  readonly votes: string;
  readonly term: string;
  readonly last: string;
  readonly unguardedMarks: string;
  readonly bootstrap: string;
  readonly restore: string;
  readonly migration: string;
  readonly clusterSwitch: string;
  readonly slots: string;
  readonly alone: string;
  /** The roots of two journals, see `journal.ts`. */
  readonly events: string;
  readonly audit: string;
  /** The root of the features' keys, which the HA loop ignores, and of their journal. */
  readonly features: string;
  readonly featureEvents: string;
  /** Exists for some minutes after an attempt to move etcd's leadership. */
  readonly etcdLeaderMove: string;
  member(name: string): string;
  vote(name: string): string;
  unguarded(name: string): string;
}

/** The namespace may have several segments, with or without surrounding slashes. Repeated slashes count as one. */
export function keysFor(namespace: string, scope: string): Keys {
  return keysBelow(`/${namespace}/${scope}/`.replace(/\/{2,}/g, '/'));
}

/** For a prefix that is complete already, such as `/service/batman/`. */
export function keysBelow(prefix: string): Keys {
  const members = `${prefix}members/`;
  const votes = `${prefix}kornak/pledge/`;
  const unguardedMarks = `${prefix}kornak/unguarded/`;
  return {
    prefix,
    leader: `${prefix}leader`,
    config: `${prefix}config`,
    initialize: `${prefix}initialize`,
    sync: `${prefix}sync`,
    failover: `${prefix}failover`,
    status: `${prefix}status`,
    optime: `${prefix}optime/leader`,
    history: `${prefix}history`,
    failsafe: `${prefix}failsafe`,
    members,
    votes,
    unguardedMarks,
    term: `${prefix}kornak/reign`,
    last: `${prefix}kornak/last`,
    bootstrap: `${prefix}kornak/bootstrap`,
    restore: `${prefix}kornak/restore`,
    migration: `${prefix}kornak/migration`,
    clusterSwitch: `${prefix}kornak/cluster-switch`,
    slots: `${prefix}kornak/slots`,
    alone: `${prefix}kornak/alone`,
    events: `${prefix}kornak/events`,
    audit: `${prefix}kornak/audit`,
    features: `${prefix}kornak/features`,
    featureEvents: `${prefix}kornak/features/events`,
    etcdLeaderMove: `${prefix}kornak/features/etcd-leader-move`,
    member: (name) => members + name,
    vote: (name) => votes + name,
    unguarded: (name) => unguardedMarks + name,
  };
}

/** The name after `folder`, as in `members/NAME`; undefined if the key is not directly below it. */
export function nameBelow(folder: string, key: string): string | undefined {
  if (key[folder.length - 1] !== folder.at(-1) || !key.startsWith(folder)) return undefined;
  const name = key.slice(folder.length);
  return name === '' || name.includes('/') ? undefined : name;
}

// Recognizes the changes of files that follow from hosts joining or leaving, so that a short plan can say them in one sentence.
import { type Host, isSameHost } from '../cluster-file/cluster-spec.ts';
import { PATHS } from '../render/layout.ts';
import { MANIFEST_FILE } from '../render/manifest.ts';
import type { FileChange, Step } from './step.ts';

/** An IPv4 address without its port, or any other word. */
const WORD = /\d+(?:\.\d+){3}|[\w:.-]+|\S/g;

interface HostEntries {
  readonly added: readonly Host[];
  readonly removed: readonly Host[];
  /** The files in which nothing else changes. */
  readonly changes: readonly FileChange[];
}

export function hostEntriesOf(step: Step): HostEntries {
  const changes = step.kind === 'files' ? step.changes : [];
  const manifest = changes.find(({ path }) => path === PATHS.manifest);
  const [was = [], is = []] = [manifest?.before, manifest?.after].map(
    (file) => MANIFEST_FILE.parse(file?.content ?? '')?.hosts,
  );
  const staying = is.filter((host) => was.some((each) => isSameHost(each, host)));
  const isMoving = (host: Host): boolean => staying.length > 0 && !staying.some((each) => isSameHost(each, host));
  const added = is.filter(isMoving);
  const removed = was.filter(isMoving);
  const isOnlyEntries = ({ before, after }: FileChange): boolean =>
    before !== undefined &&
    before.owner === after?.owner &&
    before.mode === after.mode &&
    before.content !== after.content &&
    without(removed, before.content, staying) === without(added, after.content, staying);
  return { added, removed, changes: added.length + removed.length === 0 ? [] : changes.filter(isOnlyEntries) };
}

/** Drops the hosts from lists of addresses, and drops their lines. A line that no other host has too is special, and stays. */
function without(hosts: readonly Host[], content: string, others: readonly Host[]): string {
  // The virtual IP's majority follows from the number of hosts, and a server's id in HAProxy from its name.
  const lines = content
    .replace(/^PEERS_NEEDED=.*/m, '')
    .replaceAll(/(?<=^ *server .*) id \d+$/gm, '')
    .split('\n')
    .map((line): readonly string[] => line.match(WORD) ?? []);
  const known = new Set(lines.map((words) => words.join(' ')));
  const isUsual = (words: readonly string[], { name, address }: Host): boolean =>
    words.includes(address) &&
    others.some((other) =>
      known.has(words.map((word) => (word === name ? other.name : word === address ? other.address : word)).join(' ')),
    );
  return lines
    .filter((words) => !hosts.some((host) => isUsual(words, host)))
    .map((words) => words.filter((word) => !hosts.some(({ address }) => address === word)).join(' '))
    .join('\n');
}

// What the user should know about the hosts, and cannot see from a plan's steps.
import { ownVersion } from '../../client/own-version.ts';
import { isAtLeast } from '../../core/basics/version-order.ts';
import { type ClusterSpec, hostsWith, isSameHost } from '../cluster-file/cluster-spec.ts';
import { isRunning, type ObservedHost, packageVersion } from '../observe/facts.ts';
import { outdatedPgbouncer, upstreamVersion } from '../observe/versions.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import { sandbox } from '../render/unit-file.ts';
import { unsentWarnings } from './alert-notes.ts';
import { type Stage, stepsOf } from './step.ts';

/** The slowdown that Ubuntu 26.04's release notes describe needs large shared buffers. */
const LARGE_MEMORY_BYTES = 30 * 2 ** 30;

/** Stating huge_pages in the file ends this advice. */
function* hugePagesNotes(hosts: readonly ObservedHost[], { postgres }: ClusterSpec): Generator<string> {
  const large = hostsWith('database', hosts)
    .filter(({ facts }) => facts.lacksHugePages === true && facts.hardware.memoryBytes >= LARGE_MEMORY_BYTES)
    .map(({ name }) => name);
  if (large.length > 0 && !('huge_pages' in postgres.parameters))
    yield `On Linux 7.0 and later, a large PostgreSQL can be much slower without huge pages, and none are reserved on ${large.join(', ')}. See "Huge pages" in docs/install/ubuntu.md.`;
}

export function* hostNotes(
  hosts: readonly ObservedHost[],
  stages: readonly Stage[],
  spec: ClusterSpec,
): Generator<string> {
  yield* hugePagesNotes(hosts, spec);
  yield* unsentWarnings(spec).map((sentences) => sentences.join(' '));
  const names = (matches: (host: ObservedHost) => boolean): string =>
    hosts
      .filter(matches)
      .map(({ name }) => name)
      .join(', ');
  const exposed = names(({ facts }) => facts.hasFirewallDrift === true && isRunning(facts, UNITS.firewall));
  if (exposed !== '') yield `Another program had removed or changed the firewall rules on ${exposed}.`;
  const [removed, unsupported] = ['missing', 'unsupported'].map((fault) =>
    names(({ facts }) => facts.poolFilterFault === fault && isRunning(facts, UNITS.pgbouncer)),
  );
  if (removed !== '') yield `PgBouncer's source filter was not loaded on ${removed}.`;
  if (unsupported !== '')
    yield `nftables does not work on ${unsupported}, so clients outside allowed_clients can make PgBouncer look up users. Restrict its port with another firewall.`;
  const older = names(hasOlderKornak);
  if (older !== '')
    yield `Kornak on ${older} is older than ${ownVersion()}, and lacks the newer protections. Run "kornakctl setup update", and apply the file again.`;
  const outdated = names(({ facts }) => outdatedPgbouncer(facts) !== undefined);
  if (outdated !== '')
    yield `PgBouncer on ${outdated} is older than its package, and gets settings for the version that runs. Restart it with "kornakctl setup update", and apply the file again.`;
  for (const unit of Object.values(UNITS)) {
    const waiting = names((host) => awaitsSandbox(host, unit, stages));
    if (waiting !== '')
      yield `The sandbox of ${unit} on ${waiting} takes effect at its next start. Setup does not restart it, because that ends its connections.`;
  }
}

function hasOlderKornak({ facts }: ObservedHost): boolean {
  const installed = packageVersion(facts, KORNAK_PACKAGE);
  return installed !== undefined && !isAtLeast(upstreamVersion(installed), upstreamVersion(ownVersion()));
}

function awaitsSandbox(host: ObservedHost, unit: Unit, stages: readonly Stage[]): boolean {
  const own = stepsOf(stages).filter((step) => isSameHost(step.host, host));
  const changes = own.flatMap((step) => (step.kind === 'files' ? step.changes : []));
  return (
    isRunning(host.facts, unit) &&
    changes.some(({ after }) => after?.path === sandbox(unit).path) &&
    !own.some((step) => (step.kind === 'restart' || step.kind === 'stop') && step.unit === unit)
  );
}

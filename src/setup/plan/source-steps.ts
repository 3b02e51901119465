// Adds, changes and removes setup's apt sources. They precede the packages and the manifest, so the manifest does not list them.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { type ClusterSpec, hostLabel } from '../cluster-file/cluster-spec.ts';
import type { HostProbe, ObservedHost } from '../observe/facts.ts';
import type { AptQuery } from '../observe/probe.ts';
import { APT_SOURCES, aptSources, sourcePrerequisites } from '../render/apt-sources.ts';
import { publicFile } from '../render/managed-file.ts';
import type { Action } from './step.ts';

export function sourceActions(host: ObservedHost, spec: ClusterSpec): readonly Action[] {
  const { sources, prerequisites } = wantedSources(host, spec);
  const before = host.facts.files.get(APT_SOURCES);
  if (before?.content === sources) return [];
  const after = sources === undefined ? undefined : publicFile(APT_SOURCES, sources);
  const install: Action = { kind: 'install', packages: prerequisites, packageFile: undefined };
  return [
    ...(prerequisites.length === 0 ? [] : [install]),
    { kind: 'files', changes: [{ path: APT_SOURCES, before, after }], pending: [] },
  ];
}

/** What a plan must ask the host's apt. A plan that adds no package and no source needs no repository. */
export function aptQuery(host: ObservedHost, spec: ClusterSpec, packages: readonly string[]): AptQuery | undefined {
  return packages.length > 0 || getsNewSources(host, spec) ? { packages, ...wantedSources(host, spec) } : undefined;
}

/** A source that apt cannot read would make every later `apt-get update` fail, so it is never written. */
export function sourceProblem(
  host: ObservedHost,
  spec: ClusterSpec,
  probe: HostProbe | undefined,
): Problem | undefined {
  if (probe?.sourcesError === undefined || !getsNewSources(host, spec)) return undefined;
  return SETUP_ERRORS.aptSourceUnusable({ host: hostLabel(host), detail: probe.sourcesError });
}

function getsNewSources(host: ObservedHost, spec: ClusterSpec): boolean {
  const { sources } = wantedSources(host, spec);
  return sources !== undefined && sources !== host.facts.files.get(APT_SOURCES)?.content;
}

function wantedSources(host: ObservedHost, spec: ClusterSpec): Omit<AptQuery, 'packages'> {
  const { os, packages } = host.facts;
  const sources = aptSources(host, spec, os.codename ?? '');
  return { sources, prerequisites: sourcePrerequisites(sources ?? '').filter((name) => !packages.has(name)) };
}

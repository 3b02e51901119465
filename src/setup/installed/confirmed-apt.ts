// A node's copy of the cluster file belongs to postgres, which must not choose where root gets packages from.
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { decodeClusterText } from '../cluster-file/read-cluster-file.ts';
import type { ObservedHost } from '../observe/facts.ts';
import { APT_SOURCES, aptSources } from '../render/apt-sources.ts';
import { PATHS } from '../render/layout.ts';

/** Removes the `apt` section from the text, unless root's own sources on some host say the same. */
export function withConfirmedApt(text: string, hosts: readonly ObservedHost[]): string {
  const spec = decodeClusterText(text, PATHS.clusterFile);
  const matches = hosts.flatMap((host) => {
    const sources = aptSources(host, spec, host.facts.os.codename ?? '');
    return sources === undefined ? [] : sources === host.facts.files.get(APT_SOURCES)?.content;
  });
  if (matches.length === 0 || matches.includes(true)) return text;
  return `${yamlLines({ ...readYaml(text, PATHS.clusterFile).map, apt: undefined })}\n`;
}

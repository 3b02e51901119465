import type { Finding } from '../finding.ts';
import { type LocalConfig, MEMBER_FILE } from '../sections/member-file.ts';
import type { ConfigDocument } from '../sources/config-document.ts';

interface DecodedLocalConfig {
  /** undefined: there is an error among the findings. */
  readonly config: LocalConfig | undefined;
  readonly findings: readonly Finding[];
}

/** Decodes a member's configuration, and reports every invalid value. */
export function decodeLocalConfig(document: ConfigDocument): DecodedLocalConfig {
  const findings: Finding[] = [];
  const config = MEMBER_FILE.decode(document.map, { path: [], report: { document, findings } });
  return { config: findings.some(({ severity }) => severity === 'error') ? undefined : config, findings };
}

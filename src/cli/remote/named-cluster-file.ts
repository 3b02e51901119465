// Tells a cluster file from a member's file. Every command does this, so it must stay cheap.
import { readFileSync, statSync } from 'node:fs';
import { namedFile } from '../../client/ctl-config.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { decodeText } from '../../system/decode-text.ts';

const BYTES_MAX = 2 ** 20;

/** The path in -c or in the environment, if it is a cluster file. */
export function namedClusterFile(configFile: string | undefined): string | undefined {
  const path = configFile ?? namedFile(process.env);
  if (path === undefined) return undefined;
  const text = textOf(path);
  if (!/\bnodes["']?\s*:/.test(text)) return undefined;
  const { map = {} } = readYaml(text, path);
  return 'nodes' in map && !('scope' in map) && !('etcd3' in map) ? path : undefined;
}

function textOf(path: string): string {
  try {
    const stats = statSync(path);
    // A pipe can be read only once.
    return stats.isFile() && stats.size <= BYTES_MAX ? decodeText(readFileSync(path), path) : '';
  } catch {
    // The command reports this when it reads its configuration.
    return '';
  }
}

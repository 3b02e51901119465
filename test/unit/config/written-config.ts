import { type Loaded, decodeFiles } from '../../../src/config/load.ts';
import type { Environment } from '../../../src/config/sources/environment.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';

/** A minimal configuration that causes no findings. */
export const LEAST = `scope: batman
name: robin
restapi:
  listen: 0.0.0.0:8008
  connect_address: 10.0.0.1:8008
etcd3:
  host: 10.0.0.9:2379
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 10.0.0.1:5432
  data_dir: /data/pg
  authentication:
    superuser: {username: postgres, password: secret-s}
    replication: {username: replicator, password: secret-r}
bootstrap:
  dcs: {synchronous_mode: true}
`;

export function decodeText(text: string, env: Environment = {}): Loaded {
  return decodeFiles([readYaml(text, 'robin.yml')], env);
}

/** The minimal configuration, overridden by a second file. */
export function decodeOver(text: string, env: Environment = {}): Loaded {
  return decodeFiles([readYaml(LEAST, 'least.yml'), readYaml(text, 'over.yml')], env);
}

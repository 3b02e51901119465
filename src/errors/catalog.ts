// Every error that a user can meet. `npm run docs:errors` writes docs/reference/errors.md from this list.
import { AGENT_ERRORS } from './agent.ts';
import { API_ERRORS } from './api.ts';
import { CONFIG_ERRORS } from './config.ts';
import { CTL_ERRORS } from './ctl.ts';
import { DEMO_ERRORS } from './demo.ts';
import { ETCD_ERRORS } from './etcd.ts';
import { HA_ERRORS } from './ha.ts';
import { POSTGRES_ERRORS } from './postgres.ts';
import type { ErrorTemplate } from './problem.ts';
import { REPLICATION_ERRORS } from './replication.ts';
import { RUNTIME_ERRORS } from './runtime.ts';

export interface ErrorArea {
  readonly title: string;
  /** Every code in the area starts with this. */
  readonly prefix: string;
  readonly errors: Readonly<Record<string, { readonly template: ErrorTemplate }>>;
}

export const ERROR_AREAS: readonly ErrorArea[] = [
  { title: 'Starting and running the agent', prefix: 'KN1', errors: AGENT_ERRORS },
  { title: 'kornakctl', prefix: 'KN2', errors: CTL_ERRORS },
  { title: 'Configuration', prefix: 'KN3', errors: CONFIG_ERRORS },
  { title: 'REST API', prefix: 'KN4', errors: API_ERRORS },
  { title: 'PostgreSQL and its data directory', prefix: 'KN5', errors: POSTGRES_ERRORS },
  { title: 'etcd', prefix: 'KN6', errors: ETCD_ERRORS },
  { title: 'Leadership, failover and replication', prefix: 'KN7', errors: { ...HA_ERRORS, ...RUNTIME_ERRORS } },
  { title: 'Bootstrap, replication and repair', prefix: 'KN8', errors: REPLICATION_ERRORS },
  { title: 'The demo', prefix: 'KN9', errors: DEMO_ERRORS },
];

// The types of a decoded configuration. They derive from the declarations in ./sections.
export type { CtlAccess } from './sections/ctl.ts';
export type { EtcdConfig } from './sections/etcd.ts';
export type { LocalConfig } from './sections/member-file.ts';
export type { PostgresqlConfig } from './sections/postgresql.ts';
export type { HostPort } from './values/address.ts';

export const CROSS_SITE_POLICIES = [
  'any',
  'local_only',
  'remote_only',
  'prefer_local',
  'prefer_remote',
  'balanced',
] as const;

/** `synchronous_cross_site`. */
export type CrossSitePolicy = (typeof CROSS_SITE_POLICIES)[number];

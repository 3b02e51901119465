import type { Setting } from './declaration.ts';
import { note, type SettingMap, valueOf } from './read-settings.ts';

const KEY = 'synchronous_cross_site';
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

export const CROSS_SITE: Setting<CrossSitePolicy> = {
  key: KEY,
  types: ['text'],
  choices: CROSS_SITE_POLICIES,
  default: 'any',
  description: "The sites that synchronous standbys are chosen from, relative to the primary's site.",
  read(reader, key) {
    const policy = policyFrom(valueOf(reader, key));
    if (policy === undefined)
      note(reader, key, `must be one of ${CROSS_SITE_POLICIES.join(', ')}; the previous policy is used, or else any`);
    return policy ?? 'any';
  },
};

function policyFrom(value: unknown): CrossSitePolicy | undefined {
  if (value === undefined || value === null) return 'any';
  return CROSS_SITE_POLICIES.find((each) => typeof value === 'string' && each === value.toLowerCase());
}

interface WithPolicy {
  readonly raw: SettingMap;
  readonly synchronousCrossSite: CrossSitePolicy;
}

/** With the default in place of an invalid policy, a typo could move the synchronous standby into the primary's site. */
export function withPreviousPolicy<Config extends WithPolicy>(config: Config, previous: Config | undefined): Config {
  if (previous === undefined || policyFrom(config.raw[KEY]) !== undefined) return config;
  return previous.raw === config.raw ? previous : { ...config, synchronousCrossSite: previous.synchronousCrossSite };
}

/** The document that a member saves, so that the policy in effect also survives a restart. */
export function withValidPolicy(document: SettingMap, inEffect: CrossSitePolicy): SettingMap {
  return policyFrom(document[KEY]) === undefined ? { ...document, [KEY]: inEffect } : document;
}

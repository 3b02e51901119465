// A site is a group of members that can fail together, such as a rack, a zone or a data center.
import type { CrossSitePolicy } from '../settings/cross-site-policy.ts';

interface Placed {
  readonly site?: string | undefined;
}

/** Where a primary takes its synchronous standbys from. */
export interface SitePolicy {
  readonly kind: Exclude<CrossSitePolicy, 'any'>;
  readonly primarySite: string;
}

/** Undefined if sites do not affect the choice. */
export function sitePolicyOf(kind: CrossSitePolicy, primarySite: string | undefined): SitePolicy | undefined {
  return kind === 'any' || primarySite === undefined ? undefined : { kind, primarySite };
}

export function wantsRemote(kind: CrossSitePolicy): boolean {
  return kind === 'remote_only' || kind === 'prefer_remote' || kind === 'balanced';
}

/** A member without a site is neither local nor remote, so no policy prefers it. */
export function prefersSite(policy: SitePolicy, site: string | undefined): boolean {
  return site !== undefined && (site !== policy.primarySite) === wantsRemote(policy.kind);
}

export function allowsSite(policy: SitePolicy | undefined, site: string | undefined): boolean {
  return policy?.kind === 'local_only' || policy?.kind === 'remote_only' ? prefersSite(policy, site) : true;
}

/** Two unknown sites are not the same. */
export function isSameSite(a: string | undefined, b: string | undefined): boolean {
  return a !== undefined && a === b;
}

/** The name may come from /sync, which ignores case. */
export function siteOf(
  members: readonly { readonly name: string; readonly data: Placed }[],
  name: string | undefined,
): string | undefined {
  return members.find((member) => member.name.toLowerCase() === name?.toLowerCase())?.data.site;
}

/** Sorted, without duplicates. */
export function siteNames(placed: readonly Placed[]): readonly string[] {
  return [...new Set(placed.flatMap(({ site }) => site ?? []))].toSorted();
}

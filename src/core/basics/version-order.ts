/** For versions such as 2.54.1, whose parts are compared as numbers. */
export function compareVersions(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

/** False if the version is unknown. */
export function isAtLeast(version: string | undefined, needed: string): boolean {
  return version !== undefined && compareVersions(version, needed) >= 0;
}

/** Formats a timestamp for use in a file name. */
export function fileTime(wallAt: string): string {
  return wallAt.replace(/[+Z].*$|\.\d+/g, '').replaceAll(':', '');
}

/** A moment as part of a file's name. */
export function fileTime(wallAt: string): string {
  return wallAt.replace(/[+Z].*$|\.\d+/g, '').replaceAll(':', '');
}

/** Whether a program of this name counts as PostgreSQL's server: only the processes of such a one are found, and fenced. */
export function isServerProgram(name: string): boolean {
  return name.includes('postgres');
}

/** Whether a program with this name counts as the PostgreSQL server. Only the processes of such a program are found and fenced. */
export function isServerProgram(name: string): boolean {
  return name.includes('postgres');
}

/** The files and directories that this process's configuration came from. It has no imports, because every command loads it. */
export const CONFIG_PATHS = new Set<string>();

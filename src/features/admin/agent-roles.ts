// kornakctl loads this file at every start, so it imports nothing.

export const AGENT_ROLES = ['superuser', 'replication', 'rewind'] as const;

export type AgentRole = (typeof AGENT_ROLES)[number];

// KN1xxx: starting and running the agent.

export const AGENT_ERRORS = {} as const;

// KN3xxx: configuration.

export const CONFIG_ERRORS = {} as const;

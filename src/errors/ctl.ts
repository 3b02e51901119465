// KN2xxx: kornakctl.

export const CTL_ERRORS = {} as const;

// KN9xxx: the demo.

export const DEMO_ERRORS = {} as const;

// KN4xxx: REST API.

export const API_ERRORS = {} as const;

export const SETUP_ERRORS = {};

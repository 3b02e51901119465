export const DUMP_ERRORS = {};

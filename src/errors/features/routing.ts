export const ROUTING_ERRORS = {};

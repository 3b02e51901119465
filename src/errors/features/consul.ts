import { defineError } from '../problem.ts';

export const CONSUL_ERRORS = {
  requestFailed: defineError({
    code: 'KN0490',
    message: 'could not update the service in Consul at {address}: {detail}',
    hint: 'check the local Consul agent, and that kornak.consul.token has service:write; until then, DNS may not follow a failover',
  }),
};

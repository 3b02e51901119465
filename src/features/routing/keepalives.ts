/**
 * TCP keepalives for every hop between a client and PostgreSQL. They close an idle connection to a dead peer after 25 s.
 *
 * No hop sets TCP_USER_TIMEOUT, which would also cover data in flight: Linux applies it to a live peer that has stopped reading, too.
 */
export const KEEPALIVES = { idleS: 10, intervalS: 5, count: 3 } as const;

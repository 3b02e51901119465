/** The response of `GET /kornak/monitor/status`. */
export type { MemberFacts as MonitorStatus } from './facts/member-facts.ts';

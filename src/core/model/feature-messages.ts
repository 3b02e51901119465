// What the agent and the feature host tell each other. Everything here is plain JSON.
import type { MemberData } from './cluster.ts';
import type { JsonRecord } from './json-record.ts';

export interface FeatureRequest {
  readonly feature: string;
  readonly method: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  /** Relative to /kornak/FEATURE. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  /** Empty if none was sent. */
  readonly body: JsonRecord;
  /** The caller proved its identity with a password or a client certificate. False if the API requires neither. */
  readonly isAuthenticated: boolean;
  readonly isTls: boolean;
}

export interface FeatureReply {
  readonly status: number;
  /** Sent as JSON. */
  readonly body: unknown;
}

/** A member's own state after its last HA cycle. */
export interface MemberStatus {
  /** As in the member key. */
  readonly role: MemberData['role'];
  readonly state: MemberData['state'];
  readonly timeline: number | undefined;
  /** The holder of the leader lock, as last seen. */
  readonly leader: string | undefined;
  /** This member holds the leader lock, or continues as leader in failsafe mode. */
  readonly isLeader: boolean;
  /** It is the leader, and its PostgreSQL is running as a primary. */
  readonly isPrimary: boolean;
  readonly isEtcdReachable: boolean;
  readonly isPaused: boolean;
  /** The REST API URLs of all members, as last seen. */
  readonly apiUrls: Readonly<Record<string, string>>;
  /** The rule that decided the cycle. */
  readonly rule: string;
}

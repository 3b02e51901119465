// What the agent and the feature host tell each other. Everything here is plain JSON.
import type { MemberData } from './cluster.ts';
import type { JsonRecord } from '../basics/json-record.ts';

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
  /** Who the caller says it is, from `User-Agent`. Only for display. */
  readonly caller?: string | undefined;
}

export interface FeatureReply<Body = unknown> {
  readonly status: number;
  /** Sent as JSON. */
  readonly body: Body;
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
  /** The PostgreSQL addresses of the members that this agent has seen in the last day. */
  readonly connUrls?: Readonly<Record<string, string>>;
  /** The rule that keeps PostgreSQL down for an operation. It is empty for any other rule, so that most cycles send no message. */
  readonly rule: string;
}

/** A reply whose body is already serialized, so that the agent only copies it. */
export interface SerializedReply {
  readonly status: number;
  readonly json: string;
}

/** What the host needs to know about the member. It is sent again when it changes. */
export interface MemberSetup {
  /** The member's file merged with its environment, and the dynamic configuration. */
  readonly local: JsonRecord;
  readonly shared: JsonRecord;
  readonly configPaths: readonly string[];
  readonly dataDir: string;
  readonly stateDir: string;
  readonly binDir: string | undefined;
  readonly runAs:
    | { readonly user: string; readonly uid: number; readonly gid: number; readonly home?: string | undefined }
    | undefined;
}

/** Sent on every change and as a liveness check. The next one is sent only after the host has acknowledged it. */
export interface StateMessage {
  readonly kind: 'state';
  /** Undefined if it has not changed. */
  readonly setup: MemberSetup | undefined;
  readonly status: MemberStatus | undefined;
  /** Where the running server accepts local connections. */
  readonly server: { readonly host: string; readonly port: number };
  /** The acknowledgement's `metrics` is empty. */
  readonly skipsMetrics: boolean;
}

export type AgentMessage =
  | StateMessage
  | { readonly kind: 'request'; readonly id: number; readonly request: FeatureRequest };

export type HostMessage =
  /** `metrics` is in Prometheus' text format. `isBusy`: a task is running. */
  | { readonly kind: 'ack'; readonly metrics: string; readonly isBusy: boolean }
  /** Asks the agent to reload its configuration. */
  | { readonly kind: 'reload' }
  | ({ readonly kind: 'reply'; readonly id: number } & SerializedReply)
  | {
      readonly kind: 'log';
      readonly level: 'DEBUG' | 'INFO' | 'WARNING' | 'ERROR' | 'CRITICAL';
      readonly text: string;
      readonly fields: JsonRecord;
    };

/** The same in the entries of a request and of its response. */
export interface AuditedRequest {
  readonly id: string;
  /** Such as `POST /switchover`. */
  readonly route: string;
}

/** Who requested what, and the result. It has the shape of an event, so that both can be listed together. It holds no secrets. */
export interface AuditEntry {
  readonly kind: 'request.asked' | 'request.answered';
  /** The member that received the request, or `kornakctl` if it wrote to etcd directly. */
  readonly member: string;
  readonly wallAt: string;
  readonly text: string;
  /** Absent for a direct write to etcd. */
  readonly request?: AuditedRequest;
  /** `from` is the client's address. `user` and `certificate` are authenticated. `claims` is the client's unverified identity. */
  readonly evidence: Readonly<Record<string, string>>;
}

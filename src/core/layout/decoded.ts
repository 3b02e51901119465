/** A decoded value. If `why` is set, the text was invalid and `value` is the same as for an absent key. */
export interface Decoded<T> {
  readonly value: T;
  readonly why?: string;
}

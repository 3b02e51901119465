/** The published id of a rule: a letter for its topic, and two digits. Never reused. It does not determine the priority. */
export type RuleId = string & { readonly __rule?: never };

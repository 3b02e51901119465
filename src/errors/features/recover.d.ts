export declare const RECOVER_ERRORS: {
  readonly notAHost: import('../problem.ts').ErrorDefinition<'path'>;
  readonly unknownHost: import('../problem.ts').ErrorDefinition<'name' | 'names' | 'what'>;
  readonly survivorUnusable: import('../problem.ts').ErrorDefinition<'host' | 'reason'>;
  readonly lostHostAnswers: import('../problem.ts').ErrorDefinition<'host' | 'how'>;
  readonly hasQuorum: import('../problem.ts').ErrorDefinition<'cluster' | 'host'>;
  readonly foreignEtcd: import('../problem.ts').ErrorDefinition<never>;
  readonly noEtcdHost: import('../problem.ts').ErrorDefinition<never>;
  readonly noData: import('../problem.ts').ErrorDefinition<never>;
  readonly notComparable: import('../problem.ts').ErrorDefinition<'reason'>;
  readonly mayNotLead: import('../problem.ts').ErrorDefinition<'name'>;
  readonly declined: import('../problem.ts').ErrorDefinition<never>;
  readonly unfinished: import('../problem.ts').ErrorDefinition<'host'>;
  readonly hasOldState: import('../problem.ts').ErrorDefinition<'host' | 'name'>;
  readonly cannotInspect: import('../problem.ts').ErrorDefinition<'detail' | 'host'>;
};

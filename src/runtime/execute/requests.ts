import { DONE, type Perform } from './step-context.ts';

export const answer: Perform<'answer'> = ({ requestId, ok, text }, { requests }) => {
  requests.answer(requestId, { ok, text });
  return Promise.resolve(DONE);
};

export const exit: Perform<'exit'> = ({ code, why }, context) => {
  context.exit(code, why);
  return Promise.resolve(DONE);
};

import { withoutBrackets } from '../core/basics/host-brackets.ts';

/** The host of a URL as a socket needs it. Empty if the text is not a URL, or has no host. */
export function urlHost(url: string): string {
  // Not urlToHttpOptions, which throws for a stray % in a password.
  return URL.canParse(url) ? withoutBrackets(new URL(url).hostname) : '';
}

// Reduces the words of the pages and of a query to the same search terms. It runs in the build and in the browser.
import { stemmer } from 'stemmer';

/** A result scores for each word that it shares with the query, so these would favor long sections. */
const STOP_WORDS = new Set(
  `a about an and another any are as at be been but by can could did do does for from had has have how i if in into is it its like me my of on
  or our should so than that the their them then there these they this to was we were what when where which who why will with would you your`.split(
    /\s+/,
  ),
);

/** The manual's word, followed by other words for the same thing. */
const SYNONYMS = [
  'machine server host node vm instance',
  'postgresql postgres',
  'database db',
  'application app',
  'primary master',
  'replica slave secondary',
  'certificate cert',
  'tls ssl',
  'configuration config',
  'memory ram',
  'mistake accident accidentally',
  // The stemmer does not connect these forms.
  'add adding',
  'lost lose loss',
  'dead die dies',
];

const PREFERRED = new Map(
  SYNONYMS.flatMap((line) => {
    const [first, ...others] = line.split(' ').map((word) => stemmer(word));
    return others.map((other) => [other, first]);
  }),
);

/** Returns null for a word that is left out of the search. */
export function searchTerm(word) {
  if (STOP_WORDS.has(word.toLowerCase())) return null;
  const stem = stemmer(word);
  return PREFERRED.get(stem) ?? stem;
}

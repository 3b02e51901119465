// The options of the site's search. VitePress sends their functions to the browser as text, so those can use only globals.
import { searchTerm } from './search-terms.mjs';

// The theme does the same in the browser.
globalThis.searchTerm = searchTerm;

export const miniSearch = {
  options: {
    processTerm: (word) => globalThis.searchTerm(word),
    // A section about an error message begins with its other forms. People paste those too, so they count as its heading.
    extractField(section, field) {
      if (field !== 'title') return section[field];
      const forms = section.id.includes('/troubleshoot/messages')
        ? /^\s*Also (.+?)\.\s/.exec(section.text)?.[1]
        : undefined;
      return forms === undefined ? section.title : `${section.title} (also ${forms})`;
    },
  },
  searchOptions: {
    // A typo may be in a word, but a similar error code is a different error.
    fuzzy: (term) => (term.length > 5 && !/\d/.test(term) ? 0.2 : false),
    prefix: (term, index, terms) => term.length > 2 && index === terms.length - 1,
    boost: { title: 3, text: 2, titles: 1 },
    // Tasks come before the guide and the explanations, and those before the references and the design records.
    boostDocument(id) {
      if (/\/(adr|develop|reference)\/|guide\.ru/.test(id)) return 0.4;
      return /\/(internals\/|guide\.)/.test(id) ? 0.7 : 1;
    },
  },
};

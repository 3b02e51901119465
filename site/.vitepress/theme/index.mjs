import theme from 'vitepress/theme-without-fonts';
import { searchTerm } from '../search-terms.mjs';
// oxlint-disable-next-line import/no-unassigned-import -- a style sheet
import './manual.css';

export default {
  extends: theme,
  enhanceApp() {
    globalThis.searchTerm = searchTerm;
  },
};

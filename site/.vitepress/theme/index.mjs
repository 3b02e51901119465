// oxlint-disable-next-line import/no-unassigned-import -- a style sheet
import './manual.css';

export { default } from 'vitepress/theme-without-fonts';

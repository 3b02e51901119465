import { render } from 'preact';
import { App } from './app.tsx';
import 'uplot/dist/uPlot.min.css';
import './styles/base.css';
import './styles/shell.css';
import './styles/components.css';
import './styles/topology.css';
import './styles/pages.css';
import './styles/availability.css';
import './styles/performance.css';

render(<App />, document.querySelector('#app') ?? document.body);

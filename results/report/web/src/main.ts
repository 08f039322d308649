import { embedded, showReport } from './show';

showReport(embedded(), document.querySelector('main')!);

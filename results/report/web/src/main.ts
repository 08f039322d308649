import { showComparison, type Comparison } from './comparison';
import type { Document } from './data';
import { showExploration, type Exploration } from './exploration';
import { showLimits, type Limits } from './limits';
import { Run } from './model';
import { showRun } from './page';

const data = JSON.parse(document.getElementById('data')!.textContent!) as Document | Comparison | Exploration | Limits;
const main = document.querySelector('main')!;
if (data.format === 'zonequake-comparison') showComparison(data, main);
else if (data.format === 'zonequake-exploration') showExploration(data, main);
else if (data.format === 'zonequake-limits') showLimits(data, main);
else showRun(new Run(data as Document), main);

// The measurements of tests/bench/page.sh. Arguments: the zonequake program, and results files.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium } from 'playwright-core';

const [program, ...files] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'zonequake-page-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--disable-gpu'] });

// Returns the median of three measurements in seconds.
const median = async milliseconds => [await milliseconds(), await milliseconds(), await milliseconds()].sort((a, b) => a - b)[1] / 1000;

// Measures from the start of the navigation in a new browser context until the whole report has been painted.
async function open(url) {
  const page = await browser.newPage();
  await page.goto(url);
  const painted = await page.evaluate(() => new Promise(done => requestAnimationFrame(() => setTimeout(() => done(performance.now())))));
  if (!(await page.locator('#chart text').count())) throw new Error(`${url} has no timeline`);
  await page.close();
  return painted;
}

async function measure(db) {
  const call = (...args) => execFileSync(program, [...args, '--db', db], { maxBuffer: Infinity, stdio: 'pipe', encoding: 'utf8' });
  const timed = (...args) => {
    const began = performance.now();
    call(...args);
    return performance.now() - began;
  };
  const [{ id }] = JSON.parse(call('runs', '--json'));
  const file = join(folder, 'report.html');
  const server = spawn(program, ['serve', '--db', db, '--listen', '127.0.0.1:0']);
  try {
    const [site] = /http:\S+/.exec(await once(server.stdout, 'data'));
    return {
      nodes: JSON.parse(call('show', id, '--json')).nodes.length,
      '`show` (s)': await median(() => timed('show', id)),
      '`report` writes the page (s)': await median(() => timed('report', id, '--output', file)),
      'Chromium opens that file (s)': await median(() => open(`file://${file}`)),
      'Chromium opens it from `serve` (s)': await median(() => open(new URL(`run-${id}.html`, site).href)),
      'size of the page (MiB)': statSync(file).size / 2 ** 20,
    };
  } finally {
    server.kill();
  }
}

const all = [];
for (const db of files) all.push(await measure(db));
await browser.close();
for (const row of Object.keys(all[0])) {
  const cells = all.map(result => result[row].toFixed(row === 'nodes' ? 0 : 2).padStart(10));
  console.log(`${row.padEnd(38)}${cells.join('')}${(all.at(-1)[row] / all[0][row]).toFixed(1).padStart(9)}x`);
}

// The built page in a real Chromium, and pictures of it in build/pictures for people to look at.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';
import type { Index } from '../src/browse';
import type { Check } from '../src/check';
import type { Comparison } from '../src/comparison';
import type { Document } from '../src/data';
import type { Exploration } from '../src/exploration';
import type { Limits } from '../src/limits';
import type { Survival } from '../src/survival';
import { manyServices, shopMap, withCause } from './cause';
import { comparison, difference, quantity } from './comparison';
import { large, milestone, recorded, signal, withService } from './run';
import { exploration, finding, limits, violation } from './search';

const pictures = 'build/pictures';
let browser: Browser, folder: string;

before(async () => {
  mkdirSync(pictures, { recursive: true });
  folder = mkdtempSync(join(tmpdir(), 'zonequake-report-'));
  const args = ['--disable-gpu', '--disable-background-networking', '--disable-component-update', '--disable-sync'];
  browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args });
});
after(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true, force: true });
});

// Opens the run from a file, offline, and fails if the report logs an error or makes a request.
async function open(
  document: Document | Comparison | Exploration | Limits | Survival | Check,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const file = join(folder, 'report.html');
  const data = JSON.stringify(document).replaceAll('<', '\\u003c');
  writeFileSync(
    file,
    readFileSync('report.html', 'utf8').replace('{{run}}', () => data),
  );
  const context = await browser.newContext({
    viewport: { width: 1280, height: 900 },
    offline: true,
    reducedMotion: 'reduce',
    ...options,
  });
  context.setDefaultTimeout(120_000); // a busy machine is slow
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on('console', message => complaints.push(message.text()));
  page.on('pageerror', error => complaints.push(String(error.stack)));
  page.on('dialog', dialog => (complaints.push('a dialog'), dialog.dismiss()));
  page.on('request', request => request.url().startsWith('file:') || complaints.push(request.url()));
  await page.goto(`file://${file}`);
  await page.locator('footer').waitFor();
  assert.deepEqual(complaints, []);
  return page;
}

// Pictures are of the whole report. While Chromium takes one of more than its window, a phone has a mouse.
async function picture(page: Page, name: string) {
  const width = page.viewportSize()!.width;
  await page.setViewportSize({ width, height: await page.evaluate(() => document.documentElement.scrollHeight) });
  await page.screenshot({ path: `${pictures}/${name}.png` });
}

test('the report says what happened', async () => {
  const page = await open(recorded());
  assert.equal(await page.title(), 'passed: An agent-only zone is partitioned (run 7)');
  const text = await page.locator('main').innerText();
  for (const part of [
    'all 2 expectations held',
    'was partitioned from',
    '3,500 packets dropped',
    'Masters marked zone b unreachable',
    'held for 30 s',
    'measured time as a fraction of the bound',
    'after 3.5 s',
    'at most 7.5 s',
  ]) {
    assert.ok(text.includes(part), part);
  }
  assert.match(text, /^Point at the chart/m);
  await picture(page, 'desktop');
});

test('a large cluster is shown by zone, names its outliers, and does not grow with its nodes', async () => {
  const [small, page] = [await open(large(100)), await open(large(1665))];
  const elements = (opened: Page) => opened.locator('main *').count();
  assert.ok((await elements(page)) < (await elements(small)) * 1.1);
  const named = async (selector: string) =>
    (await page.locator(selector).allTextContents()).join(' ').match(/[abc]-\d+/g);
  assert.deepEqual(await named('#chart .name'), ['a-7', 'b-8', 'a-7', 'c-5', 'b-8']);
  assert.deepEqual(await named('[aria-label=Nodes] th'), ['c-9']);
  assert.match(await page.locator('main').innerText(), /1,665 restored, 1 changed/);
  await picture(page, 'large');
  await picture(await open(large(1665), { viewport: { width: 390, height: 800 } }), 'large-phone');
  await small.getByRole('button', { name: 'Show 306 more nodes' }).click();
  assert.equal(await small.locator('[aria-label=Nodes] tbody tr').count(), 3 + 307);
});

test('nodes of a large cluster without data are not called healthy', async () => {
  const document = large(10);
  for (const series of document.series) if (series.signal === 'shop.ok') series.segments = '0,0,null';
  const chart = await (await open(document)).locator('#chart').textContent();
  assert.match(chart!, /shop\.ok30 nodes had gaps in the data/);
});

test('the header has the table of a service, and quotes its responses as text', async () => {
  const page = await open(withService());
  assert.deepEqual(await page.locator('header .service td').allInnerTexts(), ['6 of 8', 'not within 20 s', '–']);
  assert.match(await page.locator('.service').innerText(), /<h1>down/);
});

test('a cause is in the header, on the map and on the timeline, and its texts never become markup', async () => {
  const page = await open(withCause());
  const told = /began to fail.*<b>timed out.*kept waiting.*<i>pgJDBC.*help dead-connection.*<u>error/s;
  assert.match(await page.locator('header .why').innerText(), told);
  assert.match((await page.locator('#chart').textContent())!, /wrong writes/);
  assert.deepEqual(await page.locator('#graph .arrow.suspect text').allTextContents(), ['suspect 2', 'suspect 1']);
  assert.deepEqual(new Set(await page.locator('#graph .hit').allTextContents()), new Set(['b']));
  assert.match((await page.locator('#chart').textContent())!, /212× orders.log on 2 nodes: .*<b>timed out/);
  await picture(page, 'cause');
  await page.locator('#graph .box', { hasText: 'haproxy' }).focus();
  const near = await page.locator('#graph .box:not(.faded) > text').allTextContents();
  assert.deepEqual(near.sort(), ['haproxy', 'orders', 'shop']);
  const phone = await open(withCause(), { viewport: { width: 390, height: 800 }, colorScheme: 'dark' });
  assert.equal(await phone.evaluate(() => document.documentElement.scrollWidth), 390);
  await picture(phone, 'cause-phone');
});

test('the page of survive has every cause, and one map', async () => {
  const runs = [1, 2].map(run => ({ place: 'b', run, verdict: 'failed', notes: [], proof: '' }));
  const heading = { verdict: 'failed', headline: 'shop fails', cluster: '', level: 'zone', ended: '', tables: [] };
  const pages = { 1: withCause(), 2: withCause() };
  const text = { word: 'NOT ENOUGH', headline: 'shop fails', changes: ['<b>timeout=5 in DB of web.'], file: '' };
  const fixes = [{ table: { heading: '', rows: [] }, text }];
  const page = await open({ format: 'zonequake-survival', ...heading, runs, fixes, pages });
  assert.match(await page.locator('section').first().innerText(), /Not enough: shop fails.*<b>timeout=5/s);
  assert.deepEqual([await page.locator('.why').count(), await page.locator('#graph').count()], [2, 1]);
  await picture(page, 'survive-cause');
});

test('a map of 50 services has boxes that are apart and large enough to read', async () => {
  const page = await open({ ...withCause(), dependency_map: manyServices(50) });
  const boxes: DOMRect[] = await page
    .locator('#graph .box')
    .evaluateAll(all => all.map(box => box.getBoundingClientRect().toJSON()));
  assert.equal(boxes.length, 50);
  const touch = (a: DOMRect, b: DOMRect) =>
    a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  for (const box of boxes) assert.ok(box.height > 36 && !boxes.some(other => other !== box && touch(box, other)));
  await page.locator('#graph').screenshot({ path: `${pictures}/map-50.png` });
});

test('the page of check lists and marks the dependencies on one zone', async () => {
  const map = shopMap();
  for (const dependency of map.dependencies) Object.assign(dependency, { suspect: null, routes: [] });
  map.dependencies[1].only_zone = { text: 'orders uses prices only in zone b' };
  const checks = [{ id: 'P-05', title: 'quorum', status: 'failed', wrong: ['zone a holds a quorum'], unknown: [] }];
  const page = await open({ format: 'zonequake-check', cluster: 'shop', misplaced: [], checks, dependency_map: map });
  assert.deepEqual(await page.locator('li').allInnerTexts(), ['orders uses prices only in zone b']);
  assert.equal(await page.locator('#graph .arrow.single').count(), 1);
  await picture(page, 'check');
});

test('the page of check marks the zones that a workload cannot lose', async () => {
  const losses = [
    { place: 'a', text: 'DOWN', hazards: ['none-left'] },
    { place: 'b', text: 'ok', hazards: [] },
  ];
  const rest = { cluster: 'shop', misplaced: [], checks: [], dependency_map: shopMap() };
  const page = await open({ format: 'zonequake-check', workloads: [{ name: 'cart', losses }], ...rest });
  assert.deepEqual(await page.locator('tr:has(th:text-is("cart")) td.bad').allInnerTexts(), ['DOWN']);
});

test('what zonequake writes is what the report reads', async () => {
  const page = await open(JSON.parse(readFileSync('test/written.json', 'utf8')));
  const text = await page.locator('main').innerText();
  for (const part of [
    'For 30 s, zone b (b1) was partitioned from zone a.',
    'one instance of web stopped answering on b1',
    "Proven: partition in phase 'partition'",
    '500 packets dropped, none passed',
    'Other software changed the network of b1',
    'Copies ran in other zones',
    'after 12 s',
  ]) {
    assert.ok(text.includes(part), `${part} is not in ${text}`);
  }
});

test('names and texts of a hostile cluster stay text', async () => {
  const evil = '</script><script>alert(1)</script><img src=x onerror=alert(2)>"\'&lt;!--';
  const poison = (value: unknown): unknown => {
    if (typeof value === 'string')
      return value
        .replaceAll('b1', `b1${evil}`)
        .replace(/^(An agent-only.*|it held|partition|three|web|20\.10|apps kept.*)$/, `$1${evil}`);
    if (Array.isArray(value)) return value.map(poison);
    return value && typeof value === 'object'
      ? Object.fromEntries(Object.entries(value).map(([key, child]) => [key, poison(child)]))
      : value;
  };
  const page = await open(poison(recorded()) as Document);
  assert.equal(await page.locator('img, main script, iframe').count(), 0);
  assert.ok((await page.locator('h1').textContent())!.endsWith(evil));
});

test('a phone needs no sideways scrolling, and the dark is dark', async () => {
  const page = await open(recorded(), { viewport: { width: 390, height: 800 }, colorScheme: 'dark', hasTouch: true });
  const { wide, background } = await page.evaluate(() => ({
    wide: document.documentElement.scrollWidth,
    background: getComputedStyle(document.body).backgroundColor,
  }));
  assert.ok(wide <= 390, `${wide} pixels wide`);
  assert.equal(background, 'rgb(20, 23, 27)');
  const help = await page.locator('#now').innerText();
  assert.equal(help, 'Tap the chart to see the state at that moment.');
  await picture(page, 'phone-dark');
});

test('every row of a phone’s timeline has a name of its own, whole', async () => {
  const names = ['shop_tcp.latency_ms a1', 'shop_tcp.latency_ms b1', 'shop_tcp.latency_ms c1'];
  const long = recorded(({ series }) => {
    for (const name of names) series.push(signal('shop_tcp.latency_ms', { node: name.slice(-2) }, [-10, 1]));
  });
  const page = await open(long, { viewport: { width: 390, height: 800 } });
  const shown = await page.locator('#chart text.name').allTextContents();
  assert.deepEqual(shown.slice(-3), names);
});

test('what happened stands whole above the timeline, however wide it is', async () => {
  const ended = milestone('marked', 'swarm', 12, 'm1', 'm2', 'm3', 'b1', 'c1');
  const page = await open(recorded(({ milestones }) => milestones.push(ended)));
  for (let width = 500; width < 700; width += 4) {
    await page.setViewportSize({ width, height: 800 });
    const over = await page.evaluate(async () => {
      const chart = document.querySelector<SVGSVGElement>('#chart')!;
      while (chart.viewBox.baseVal.width !== chart.clientWidth) await new Promise(requestAnimationFrame);
      const flags = [...chart.querySelectorAll<SVGTextElement>('text.flag')];
      return Math.max(...flags.map(flag => flag.getBBox().x + flag.getBBox().width)) - chart.clientWidth;
    });
    assert.ok(over <= 0, `${over} pixels too long in a window of ${width}`);
  }
});

test('keys step from change to change and zoom', async () => {
  const page = await open(recorded());
  const chart = page.locator('#chart'),
    now = page.locator('#now');
  await chart.focus();
  await page.keyboard.press('ArrowRight');
  assert.match(
    await now.innerText(),
    /^After 3\.5 s · swarm leader: m1 · answering instances: 6 .* marked unreachable: b1, b2$/,
  );
  await page.keyboard.press('ArrowRight');
  assert.match(await now.innerText(), /^After 4\.5 s .* answering instances: 8 /);
  await page.keyboard.press('+');
  await page.waitForSelector('#chart.near');
  await page.keyboard.press('0');
  await page.waitForSelector('#chart:not(.near)');
});

test('a sentence leads to its place in the timeline, and dragging moves it', async () => {
  const page = await open(recorded());
  await page.getByRole('button', { name: /^Show this in the timeline: After 4.5 s/ }).click();
  const chart = page.locator('#chart.near');
  const first = () => chart.locator('text.soft').first().textContent();
  const before = await first();
  const box = (await chart.boundingBox())!;
  await page.mouse.move(box.x + 900, box.y + 60);
  await page.mouse.down();
  await page.mouse.move(box.x + 300, box.y + 60, { steps: 4 });
  await page.mouse.up();
  await page.waitForFunction(text => document.querySelector('#chart text.soft')!.textContent !== text, before);
});

test('a million observations open', async context => {
  const many = recorded(({ series }) => {
    for (let i = 0; i < 100; i++) {
      const latency = signal('write.latency_ms', { node: 'm1', system: `etcd${i}` }, [-10, 1]);
      latency.segments = Array.from(
        { length: 10000 },
        (_, n) => `${n ? 7 : -10000},0,${((n * 7919 + i * 31) % 997) / 10}`,
      ).join();
      series.push(latency);
    }
  });
  const began = performance.now();
  const page = await open(many);
  context.diagnostic(`open and drawn after ${Math.round(performance.now() - began)} ms`);
  // Measures only the time to open the file, not to write it or to create a window.
  const drawn = await page.evaluate(
    () =>
      new Promise<number>(done =>
        new PerformanceObserver(list => {
          const [first] = list.getEntriesByName('first-contentful-paint');
          if (first) done(first.startTime);
        }).observe({ type: 'paint', buffered: true }),
      ),
  );
  context.diagnostic(`of that, from the beginning of loading to the first picture: ${Math.round(drawn)} ms`);
  const steps = await page.evaluate(async () => {
    const chart = document.getElementById('chart')!;
    const press = (key: string, shiftKey = false) =>
      chart.dispatchEvent(new KeyboardEvent('keydown', { key, shiftKey }));
    const frame = () => new Promise<number>(requestAnimationFrame);
    for (let i = 0; i < 3; i++) press('+');
    const times: number[] = [];
    for (let i = 0; i < 40; i++) {
      await frame();
      const began = performance.now();
      press(i % 20 < 10 ? 'ArrowRight' : 'ArrowLeft', true);
      await frame(); // in which it is drawn
      await new Promise(done => setTimeout(done));
      times.push(performance.now() - began);
    }
    return times.sort((a, b) => a - b);
  });
  context.diagnostic(
    `moved to the side in ${Math.round(steps[20])} ms, at most ${Math.round(steps[36])} in nine of ten`,
  );
  // However many there are, a picture has a thousand pixels.
  const longest = await page.evaluate(() =>
    Math.max(...[...document.querySelectorAll('#chart path')].map(path => path.getAttribute('d')?.length ?? 0)),
  );
  assert.ok(longest < 600_000, `${longest} characters in one path`);
});

const ten = (...values: number[]) => Array.from({ length: 10 }, (_, i) => values[i % values.length]);
const verdicts = (failed: number) => ten(0).map((_, i) => (i < failed ? 'failed' : 'passed'));

test('a comparison names what changed, beside the runs', async () => {
  const data = comparison(
    [
      ['release=6', verdicts(0)],
      ['release=7', verdicts(1)],
    ],
    [
      quantity('writes were taken again', [ten(3.1, 3.4, 3.2), ten(3.2, 3.3)], {
        differences: [difference('no evidence', 0.1, -0.1, 0.2)],
      }),
      quantity('zone b was unreachable', [ten(3, 4, 5), ten(12, 13, 14)], {
        differences: [difference('regression', 9, 8, 10)],
      }),
      quantity('all members were back', [ten(4, 5), [...ten(4, 5).slice(2), null, null]], {
        limit: 30,
        differences: [difference('too few runs', 0, 0, 26, { more_runs: 4 })],
      }),
      quantity('acknowledged writes were lost', [ten(0), ten(0)], {
        unit: '',
        differences: [difference('no evidence', 0, 0, 0)],
      }),
    ],
  );
  for (const [name, width, colorScheme] of [
    ['comparison', 1280, 'light'],
    ['comparison-phone-dark', 390, 'dark'],
  ] as const) {
    const page = await open(data, { viewport: { width, height: 800 }, colorScheme });
    assert.equal(await page.title(), '1 regression: release=7 compared with release=6');
    assert.match(await page.locator('.story').innerText(), /^Worse: zone b was unreachable: 13\ss instead of 4\ss$/);
    const rows = page.locator('.changes li:not(.heads)');
    assert.match(await rows.first().innerText(), /Zone b was unreachable[^]*\+9\ss[^]*regression/);
    assert.equal(await rows.first().locator('circle').count(), 20);
    assert.match(await page.locator('main').innerText(), /The same in all runs: “acknowledged writes were lost”: 0\./);
    assert.match(await page.locator('.sides').innerText(), /9 passed/);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    await picture(page, name);
  }
});

test('a comparison is the same only if that is shown and nothing fails', async () => {
  const of = (word: string, within: number | null) =>
    comparison(
      [
        ['v=1', verdicts(0)],
        ['v=2', verdicts(0)],
      ],
      [
        quantity('a leader was elected', [ten(3.1, 3.5), ten(3.2, 3.3)], {
          differences: [difference(word, 0, -0.3, 0.2, { within })],
        }),
      ],
    );
  const same = await open(of('same', 0.3));
  assert.match(await same.title(), /^the same:/);
  assert.match(await same.locator('.word').innerText(), /the same\swithin 0.3\ss/);
  assert.deepEqual(await same.locator('.dots .scale').allTextContents(), ['3', '3.2', '3.4', '3.6 s']);
  assert.match(await (await open(of('no evidence', null))).title(), /^no evidence/);
  const lost = { experiment: '', text: '450 acknowledged writes were lost', fails_run: true, runs: [2, 4], of: 10 };
  const both = await open({ ...of('same', 0.3), failures: ['B', 'A'].map(side => ({ ...lost, side })) });
  assert.match(await both.title(), /^1 failure:/);
  assert.match(
    await both.locator('.failures').innerText(),
    /^v=2[^]*2 of 10: 450 acknowledged.*runs 2, 4[^]*v=1[^]*450/,
  );
});

test('a series over versions counts each change', async () => {
  const times = quantity('zone b was unreachable', [ten(3, 4, 5), ten(8, 9, 10), ten(3, 4, 5)], {
    differences: [
      difference('regression', 5, 4, 6),
      difference('improvement', -5, -6, -4, { from: 'B', to: 'C' }),
    ],
  });
  const page = await open(comparison([['v=1', verdicts(0)], ['v=2', verdicts(0)], ['v=3', verdicts(0)]], [times]));
  const text = await page.locator('main').innerText();
  assert.match(text, /1 regression/i);
  assert.match(text, /1 improved/);
  assert.match(text, /Better: zone b was unreachable: .*\(B to C\)/);
  assert.match(text, /A to B, improvement B to C/);
});

test('a comparison that may hide a regression says so first', async () => {
  const times = quantity('zone b was unreachable', [ten(3), ten(3)], {
    differences: [difference('no evidence', 0, 0, 0)],
  });
  const data = comparison(
    [
      ['v=1', verdicts(0)],
      ['v=2', verdicts(0)],
    ],
    [times],
  );
  const page = await open({ ...data, doubts: ['A partition: B has no run of it.'] });
  assert.match(await page.title(), /^not all could be compared/);
  assert.match(await page.locator('header').innerText(), /B has no run of it/);
});

test('a series shows how much its runs differ', async () => {
  const times = quantity('zone b was unreachable', [ten(3, 4, 5)]);
  const page = await open(comparison([['last:10', verdicts(2)]], [times]));
  assert.equal(await page.title(), '8 of 10 passed: 10 runs: last:10');
  const text = await page.locator('main').innerText();
  assert.match(text, /2 failed \(runs 1, 2\)/);
  assert.match(text, /4\ss 3 to 5/);
  assert.doesNotMatch(text, /regression/);
  await picture(page, 'series');
  const ended = await open({ ...comparison([['last:14', verdicts(0)]], [times]), ended_by_limit: 4 });
  assert.equal(await ended.title(), '10 of 14 passed: 14 runs: last:14');
});

test('what zonequake writes of a comparison is what the report reads', async () => {
  const page = await open(JSON.parse(readFileSync('test/compared.json', 'utf8')));
  const text = await page.locator('main').innerText();
  for (const part of ['release=7 compared with release=6', 'A zone is cut off', 'Zone is unreachable', 'too few runs'])
    assert.ok(text.includes(part), `${part} is not in ${text}`);
});

// Opens a page of the site. `pages` has each document by its name, and may change.
async function openSite(
  pages: Record<string, object>,
  name: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(120_000);
  page.on('pageerror', error => assert.fail(error));
  await page.route('**', route => {
    const wanted = new URL(route.request().url()).pathname.slice(1);
    if (!pages[wanted]) return route.abort();
    if (wanted.endsWith('.json')) return route.fulfill({ json: pages[wanted] });
    const data = JSON.stringify({ served: true, ...pages[wanted] }).replaceAll('<', '\\u003c');
    return route.fulfill({
      contentType: 'text/html',
      body: readFileSync('site.html', 'utf8').replace('{{run}}', () => data),
    });
  });
  await page.goto(`http://127.0.0.1/${name}`);
  await page.locator('h1').waitFor();
  return page;
}

// Returns a site with 10,000 runs, of which only run 7 failed. `text` is in each title, name and label.
function site(text: string) {
  const linked = { page: 'gameday-1.html', title: text, cluster: text, started: '2026-12-01T10:00:00Z' };
  const index: Index = {
    format: 'zonequake-index',
    descriptions: ['3.9', '3.10'].map(etcd => [text, 'T1-C2', text, { [text]: text }, { etcd, agent: '0.2.0' }]),
    runs: Array.from({ length: 10_000 }, (_, i) => [i, 1795559431e3, i === 7 ? 'failed' : 'passed', i % 2]),
    days: [{ ...linked, end: 'completed', verdicts: ['failed'] }],
    explorations: [{ ...linked, trials: 3 }],
  };
  const experiment = {
    title: text,
    hypothesis: text,
    verdict: 'failed',
    reason: text,
    run: 7,
    refuted: [],
    known_deviations: [],
  };
  const day = {
    ...linked,
    format: 'zonequake-gameday',
    end: 'running',
    reason: '',
    experiments: [experiment],
    events: [{ at_local: '10:00', text }],
  };
  const run = { ...recorded(run => (run.run.title = text)), format: 'zonequake-run', part_of: linked };
  const running = (seconds: number) =>
    recorded(({ run, phases }) => {
      Object.assign(run, { verdict: 'running', title: text });
      phases[1].until_mono_ns = run.fault_mono_ns! + seconds * 1e9;
      phases[2].from_mono_ns = phases[2].until_mono_ns = null;
    });
  const live = { run: running(10), day, running: [7], standings: [{ title: text, standing: 'did not come true' }] };
  const pages: Record<string, object> = {
    'index.html': index,
    'gameday-1.html': day,
    'run-7.html': run,
    'live.html': { format: 'zonequake-live' },
    'live.json': live,
    'compare.html': { format: 'zonequake-error', message: text },
  };
  return { pages, live, running };
}

test('every page of the site fits its screen, and shows hostile text as text', async () => {
  const hostile = '</script><img src=x onerror=alert(1)>"&?#=%';
  const { pages } = site(hostile);
  const views = ['runs', 'matrix', 'days', 'explorations'].map(view => `index.html#${view}`);
  for (const [width, colorScheme] of [[1280, 'light'], [360, 'dark']] as const) {
    for (const name of [...views, 'gameday-1.html', 'run-7.html', 'live.html', 'compare.html']) {
      const page = await openSite(pages, name, { viewport: { width, height: 700 }, colorScheme });
      await page.screenshot({ path: `${pictures}/site-${name.replace(/\W/g, '-')}-${colorScheme}.png` });
      assert.ok((await page.locator('main').innerText()).includes(hostile), name);
      assert.equal(await page.locator('img').count(), 0);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, name);
      await page.close();
    }
  }
});

test('the keyboard leads from the one failure in the matrix to its run, its game day and a comparison', async () => {
  const page = await openSite(site('a&b?#').pages, 'index.html#matrix');
  const tabTo = async (selector: string) => {
    const target = page.locator(selector).first();
    for (let tabs = 0; !(await target.evaluate(element => element === document.activeElement)); tabs++) {
      assert.ok(tabs < 40, `the keyboard cannot reach ${selector}`);
      await page.keyboard.press('Tab');
    }
  };
  const follow = (selector: string) => tabTo(selector).then(() => page.keyboard.press('Enter'));
  assert.deepEqual(await page.locator('thead th').allInnerTexts(), ['experiment', 'etcd 3.9', 'etcd 3.10']);
  assert.deepEqual(await page.locator('td').allInnerTexts(), ['5,000 passed', '1 failed\n4,999 passed']);
  await follow('.found a');
  await page.getByText('5,000 runs').waitFor();
  assert.equal(await page.locator('tbody tr').count(), 100);
  await tabTo('#verdict');
  await page.keyboard.press('ArrowDown');
  await page.getByText('1 run', { exact: true }).waitFor();
  assert.equal(await page.locator(':focus').getAttribute('id'), 'verdict');
  await follow('tbody a');
  await page.waitForURL('**/run-7.html');
  await follow('.related a');
  await page.waitForURL('**/gameday-1.html');
  await follow('nav >> text=Compare');
  await page.waitForURL('**/index.html#compare');
  await tabTo('#a');
  await page.keyboard.type('1');
  await tabTo('#b');
  await page.keyboard.type('2\n');
  await page.waitForURL('**/compare.html?a=1&b=2');
});

test('a filter takes a typed name, and holds for the versions too', async () => {
  const { pages } = site('staging');
  const { descriptions } = pages['index.html'] as Index;
  descriptions[1][2] = 'swarm';
  const page = await openSite(pages, 'index.html#runs');
  await page.locator('#cluster').focus();
  await page.keyboard.type('s');
  await page.getByText('5,000 runs').waitFor();
  await page.keyboard.type('w');
  await page.getByText('1 failed').waitFor();
  assert.equal(await page.locator(':focus').inputValue(), 'swarm');
  await page.getByRole('link', { name: 'Versions' }).click();
  await page.getByText('Verdicts by version').waitFor();
  assert.equal(await page.locator('#cluster').inputValue(), 'swarm');
});

test('a comparison that cannot be made keeps what was typed', async () => {
  const page = await openSite(site('no run matches').pages, 'index.html#compare');
  await page.locator('#a').fill('etcd 3.9');
  await page.locator('#b').fill('etcd 4');
  await page.keyboard.press('Enter');
  await page.getByText('No run matches').waitFor();
  assert.equal(await page.locator('#b').inputValue(), 'etcd 4');
  await page.goBack();
  await page.getByText('Compare two groups').waitFor();
  assert.equal(await page.locator('#a').inputValue(), 'etcd 3.9');
});

test('the keys and the table of the timeline have the times at which requests failed', async () => {
  const page = await open(withService());
  await page.locator('#chart').focus();
  await page.keyboard.press('ArrowRight');
  assert.match(await page.locator('#now').innerText(), /^At the start of the partition · shop from zone a: 4 of 4/);
  const table = (await page.locator('[aria-label="The timeline as a table"]').textContent())!;
  assert.match(table, /from zone a began to fail.*from zone a were served again/);
});

test('a phone shows the failing cell and the first suspect without scrolling sideways', async () => {
  const row = [
    { column: 'zone', text: 'a', missed: false },
    { column: 'failed requests', text: '0 of 600', missed: false },
    { column: 'recovered after', text: 'no outage', missed: false },
    { column: 'after the heal', text: 'ok', missed: false },
    { column: 'writes', text: '4 wrong', missed: true },
  ];
  const answer = { verdict: 'failed', headline: 'shop fails', cluster: '', level: 'zone', ended: '' };
  const runs = [{ place: 'b', run: 1, verdict: 'failed', notes: [], proof: '' }];
  const baseline = { headline: '1 new failure', sections: [{ title: 'Fails newly', lines: ['<b>shop loses writes'] }] };
  const tables = [{ heading: 'shop', rows: [row] }];
  const data: Survival = { format: 'zonequake-survival', ...answer, tables, runs, baseline, pages: { 1: withCause() } };
  const page = await open(data, { viewport: { width: 390, height: 800 } });
  await picture(page, 'survive-phone');
  for (const part of [page.locator('td.missed'), page.getByText('suspect 1', { exact: true }).first()]) {
    const { x, width } = (await part.boundingBox())!;
    assert.ok(x >= 0 && x + width <= 390, await part.innerHTML());
  }
  assert.match(await page.locator('main').innerText(), /Against the baseline: 1 new failure.*<b>shop loses/s);
});

test('a pass has its own colour, and what is never lost is no zone', async () => {
  const colourOf = async (verdict: string) => {
    const page = await open(recorded(({ run }) => (run.verdict = verdict)));
    return page.locator('.verdict').evaluate(element => getComputedStyle(element).color);
  };
  assert.notEqual(await colourOf('passed'), await colourOf('invalid'));
  const document = recorded(({ nodes, report }) => {
    nodes[0].zone = 'never-lost';
    report.remarks = ['4 writes are wrong.'];
  });
  assert.doesNotMatch(await (await open(document)).locator('main').innerText(), /never-lost|\w\.\.$/m);
});

test('a comparison counts no failure of an experiment that it has not compared', async () => {
  const failure = { side: 'B', experiment: 'Other', text: 'It broke', fails_run: true, runs: [3], of: 1 };
  const data = comparison([['v1', ['passed']], ['v2', ['passed']]], [quantity('it was back', [[4], [4]], { differences: [difference('too few runs', 0, 0, 0)] })]);
  data.failures = [{ ...failure, compared: false }];
  data.not_compared = [{ title: 'Other', caveat: '', why: 'A has no run of it' }];
  const page = await open(data);
  assert.doesNotMatch(await page.locator('header').innerText(), /failure|It broke/i);
  assert.match(await page.locator('section').last().innerText(), /Not compared.*It broke/s);
});

test('the live view grows, ends with the verdict, and says when it is stale', async () => {
  const { pages, live, running } = site('Zone b is partitioned');
  const page = await openSite(pages, 'live.html', { viewport: { width: 1920, height: 1080 } });
  await page.getByText('partition: 10 s of 30 s').waitFor();
  assert.match(await page.locator('.map').innerText(), /m1 \(leader\)[^]*✕[^]*b1 \(unreachable\)/);
  live.run = running(20);
  await page.getByText('partition: 20 s of 30 s').waitFor();
  await page.screenshot({ path: `${pictures}/live.png` });
  live.run = recorded();
  await page.locator('.verdict').getByText('passed').waitFor();
  delete pages['live.json'];
  await page.getByText('has exited').waitFor();
  assert.equal(await page.locator('#chart').count(), 1);
  await page.close();
});

// Checks a page on a desktop, and on a phone in dark mode.
async function onBothScreens(data: Parameters<typeof open>[0], name: string, check: (page: Page) => Promise<void>) {
  for (const [width, colorScheme] of [[1280, 'light'], [360, 'dark']] as const) {
    const page = await open(data, { viewport: { width, height: 600 }, colorScheme });
    await picture(page, `${name}-${colorScheme}`);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    assert.doesNotMatch(await page.locator('main').innerHTML(), /NaN|undefined|Infinity|\bsafe\b/);
    await check(page);
    await page.close();
  }
}
const boxes = (page: Page, selector: string) =>
  page.locator(selector).evaluateAll(all => all.map(element => element.getBoundingClientRect().toJSON() as DOMRect));

test('a witness keeps short operations readable and in order', async () => {
  const others = [
    violation({ documented: 'reads are local', witness: [] }),
    violation({ class: 'outage', witness: [] }),
  ];
  const data = recorded(
    ({ run, report }) => ((run.verdict = 'failed'), report.violations.push(violation(), ...others)),
  );
  await onBothScreens(data, 'witness', async page => {
    const items = await page.locator('.look li').allInnerTexts();
    assert.deepEqual(items.map(text => text.includes('fails the run')), [true, false, false]);
    assert.match(items[0], /outcome unknown[^]*at 29\.000 s, took 0\.4 ms/);
    assert.match(items[1], /Documented: reads are local/);
    assert.deepEqual(await page.locator('.track > b').allInnerTexts(), ['m1', 'm2', 'm3']);
    const [write, read, timedOut, stale] = await boxes(page, '.operation i');
    assert.ok(write.right < timedOut.left && read.right < stale.left && stale.right < timedOut.right);
    assert.ok(stale.width > 10);
    for (const label of await boxes(page, '.operation p span')) assert.ok(label.right <= timedOut.right + 1);
  });
});

test('an exploration shows findings, then coverage', async () => {
  const data = exploration([
    finding(),
    finding({
      signature: 'needless-election',
      class: 'outage',
      status: 'confirmed',
      text: 'The leader <img src=x> was deposed',
      witness: [],
      confirmation: { k: 5, n: 5, control_k: 0, control_n: 5, p: 0.00397 },
    }),
    finding({
      signature: 'writes-lost',
      documented: 'replication is asynchronous',
      witness: violation().witness.slice(1, 2),
      reproducer: null,
    }),
  ]);
  await onBothScreens(data, 'exploration', async page => {
    assert.equal(await page.title(), '3 findings, 1 documented: Exploration of etcd on etcd-3');
    assert.match(
      await page.locator('main').innerText(),
      /9 of 10 runs.*56 to 100%[^]*<img[^]*5 of 5; without: 0 of 5[^]*Coverage[^]*Not covered\s+Faults of disks/,
    );
    assert.deepEqual(await page.locator('.coverage tr:last-child td').allInnerTexts(), [
      '1',
      '1',
      '1',
      'not tried',
      'not tried',
      '',
      '',
    ]);
    await page.locator('.coverage a').last().click();
    assert.match(await page.locator(':target').innerText(), /was deposed/);
  });
});

test('an exploration claims no more than it has shown', async () => {
  const empty = { ...exploration([]), coverage: { shapes: [], kinds: [], cells: [] }, ended: 'a guard failed' };
  for (const [data, expected] of [
    [exploration([]), /^nothing found[^]*still can/i],
    [exploration([finding({ status: 'unconfirmed' })]), /^1 finding, 1 not confirmed/i],
    [empty, /^no fault tried[^]*a guard failed/i],
  ] as const)
    assert.match(await (await open(data)).locator('main:not(.failed)').innerText(), expected);
});

test('the answer of survive has a row and a plot for each zone, and leads to its runs', async () => {
  const cells = { 'lost zone': 'b', 'failed requests': '941 of 1,200', 'recovered after': 'not within 30 s' };
  const row = Object.entries(cells).map(([column, text], i) => ({ column, text, missed: i === 2 }));
  const data: Survival = {
    format: 'zonequake-survival',
    verdict: 'failed',
    headline: 'shop does not survive the loss of zone b',
    cluster: 'prod',
    level: 'zone',
    ended: '',
    tables: [{ heading: 'shop must recover within 30s', rows: [row] }],
    runs: [
      { place: 'b', run: 7, verdict: 'failed', notes: ['status 503: <b>down</b>'], proof: 'No packet passed.' },
      { place: 'c', run: null, verdict: null, notes: [], proof: '' },
    ],
    pages: { 7: withService() },
  };
  await onBothScreens(data, 'survival', async page => {
    assert.match(await page.locator('main').innerText(), /941 of 1,200[^]*<b>down<\/b>[^]*c: not run/);
    assert.ok((await page.locator('.outage rect:not(.during)').count()) > 0);
    await page.getByText('of run 7').click();
    await page.getByText('All zones').waitFor();
  });
});

test('with several faults, survive explains each cause once, and links to all runs', async () => {
  const run = (id: number, title: string, verdict: string) => ({ place: 'b', title, run: id, verdict, notes: [], proof: '' });
  const row = (fault: string, text: string) => [
    { column: 'fault', text: fault, missed: false },
    { column: 'zone b', text, missed: text !== 'ok' },
  ];
  const data: Survival = {
    format: 'zonequake-survival',
    verdict: 'failed',
    headline: 'shop survives 1 of 3 zone faults, but not lossy or gray',
    cluster: 'prod',
    level: 'zone',
    ended: '',
    faults: ['isolate', 'lossy', 'gray'],
    tables: [{ heading: 'shop', rows: [row('isolate', 'ok'), row('lossy', '31% failed'), row('gray', '9% failed')] }],
    runs: [
      run(6, 'the loss of zone b', 'passed'),
      run(7, 'packet loss out of zone b', 'failed'),
      run(8, 'dead connections to zone b', 'failed'),
    ],
    explained: [
      { run: 7, title: 'Run 7, lossy in zone b (likewise gray in b)' },
      { run: 6, title: 'Run 6, isolate in zone b' },
    ],
    pages: { 6: withService(), 7: withService(), 8: withService() },
  };
  await onBothScreens(data, 'faults', async page => {
    assert.deepEqual(await page.locator('section > h2').allInnerTexts(), [`${data.explained![0].title}: failed`, 'All runs']);
    await page.getByText('Dead connections to zone b').click();
    await page.getByText('All zones').waitFor();
  });
});

test('limits are plotted on a log axis, with their intervals and the figures of the guide', async () => {
  await onBothScreens(limits(), 'limits', async page => {
    assert.match(
      await page.locator('main').innerText(),
      /between 436 and 476 ms[^]*100 ms\): unknown[^]*does not serve[^]*Serves again/,
    );
    const dots = await boxes(page, '.plot circle');
    const middle = (box: DOMRect) => box.x + box.width / 2;
    const near = (a: number, b: number) => assert.ok(Math.abs(a - b) < 1.5, `${a} is not ${b}`);
    near(dots[3].x - dots[2].x, dots[11].x - dots[10].x);
    near(middle((await boxes(page, '.plot .guide'))[0]), middle(dots[1]));
    const [rising, falling] = await boxes(page, '.plot rect');
    near(rising.left, middle(dots[7]));
    near(falling.right, middle(dots[15]));
    assert.ok(dots[7].y < dots[8].y && dots[8].y < dots[9].y && dots[9].y < dots[12].y);
  });
});

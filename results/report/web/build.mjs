// Builds the self-contained pages that results/report/html_template.h embeds: the report, the site, and the
// history of game days. `--test` builds the tests instead.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

process.chdir(import.meta.dirname);
const options = { bundle: true, logLevel: 'warning', charset: 'utf8', legalComments: 'none' };
// The parts of src/page.html that differ. The C++ code replaces the {{placeholders}}.
const main = '<main><noscript>This page needs JavaScript. <code>zonequake show</code> prints the same in a terminal.</noscript></main>';
const BODY = `${main}\n<script id="data" type="application/json">{{run}}</script>`;
const pages = {
  report: { entry: 'main.ts', BODY },
  site: { entry: 'site.ts', BODY, ALLOWED: "connect-src 'self'; ", FORMS: 'self' },
  history: { TITLE: '{{title}}', BODY: '<main>\n{{main}}</main>' },
};

if (process.argv[2] === '--test') {
  const tests = readdirSync('test').filter(name => name.endsWith('.test.ts'));
  await build({
    ...options,
    entryPoints: tests.map(name => `test/${name}`),
    outdir: 'build/test',
    outExtension: { '.js': '.mjs' },
    platform: 'node',
    format: 'esm',
    packages: 'external',
  });
} else {
  const bundle = async entry =>
    (await build({ ...options, entryPoints: [`src/${entry}`], minify: true, write: false, target: 'es2022' })).outputFiles[0].text.trim();
  // scripts/house-rules compares this hash with the sources, which detects an outdated page without Node.js.
  const sources = createHash('sha256');
  for (const name of [...readdirSync('src').map(file => `src/${file}`), 'build.mjs', 'package-lock.json'].sort())
    sources.update(readFileSync(name));
  const SOURCES = sources.digest('hex');
  for (const [name, { entry, ...page }] of Object.entries(pages)) {
    const parts = { SOURCES, TITLE: 'zonequake', ALLOWED: '', FORMS: 'none', STYLE: await bundle(`${name}.css`), ...page };
    if (entry) {
      const script = await bundle(entry);
      if (/<\/script|<!--/i.test(script)) throw new Error('the script would end its own element');
      parts.ALLOWED += `script-src 'sha256-${createHash('sha256').update(script).digest('base64')}'; `;
      parts.BODY += `\n<script>${script}</script>`;
    }
    writeFileSync(`${name}.html`, readFileSync('src/page.html', 'utf8').replace(/@([A-Z_]+)@/g, (_, part) => parts[part]));
  }
}

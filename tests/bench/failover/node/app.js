// Serves the configurations of Node.js; see ../configurations.toml and ../remedies.toml.
// usage: node app.js PORT CERTIFICATE CONFIGURATION...
import {readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {setTimeout as sleep} from 'node:timers/promises';
import Redis from 'ioredis';
import knex from 'knex';
import mysql from 'mysql2/promise';
import oldMysql from 'mysql2-old/promise';
import pg from 'pg';
import {createClient} from 'redis';

const [port, certificate, ...chosen] = process.argv.slice(2);
const INSERT = 'insert into writes values (1)';
const WORKERS = 16;
const login = {user: 'app', password: 'app', database: 'app'};
// Without a listener, the error of an idle connection would end the process, and with it all other configurations.
const ignore = () => {};

function postgres(options) {
  const pool = new pg.Pool({host: 'pg', ...login, ...options}).on('error', ignore);
  pool.on('connect', client => client.on('error', ignore));
  return () => pool.query(INSERT);
}

function mysql2(library, options) {
  const pool = library.createPool({host: 'mysql', ...login, ...options});
  return () => pool.query(INSERT);
}

function ioredis(options, parameters = '') {
  const client = new Redis(`redis://redis?${parameters}`, options).on('error', ignore);
  return () => client.incr('writes');
}

function withKnex(options) {
  const database = knex({client: 'pg', connection: {host: 'pg', ...login}, log: {warn: ignore}, ...options});
  return () => database('writes').insert({n: 1});
}

// Without a limit, the backlog of one configuration would occupy the event loop when the store is back.
function limited(write) {
  let busy = 0;
  return async () => {
    if (busy === WORKERS) throw 'all workers are busy';
    ++busy;
    await write().finally(() => --busy);
  };
}

const configurations = {
  pg_node: () => postgres(),
  pg_node_timeouts: () => postgres({query_timeout: 2000, connectionTimeoutMillis: 2000}),
  pg_node_remedy: () => postgres({query_timeout: 10000, connectionTimeoutMillis: 5000}),
  pg_knex: () => withKnex(),
  pg_knex_remedy: () => withKnex({pool: {maxConnectionLifetimeMillis: 20000}}),
  mysql_node_old: () => mysql2(oldMysql),
  mysql_node: () => mysql2(mysql),
  mysql_node_tls: () => mysql2(mysql, {ssl: {ca: readFileSync(certificate)}, connectTimeout: 2000}),
  redis_ioredis: () => ioredis(),
  redis_ioredis_reconnect: () =>
    ioredis({socketTimeout: 2000, connectTimeout: 2000, reconnectOnError: error => error.message.includes('READONLY')}),
  redis_ioredis_remedy: () =>
    ioredis({reconnectOnError: error => error.message.includes('READONLY')}, process.env.REMEDY_IOREDIS),
  redis_ioredis_command_timeout: () => ioredis({commandTimeout: 2000}),
  async redis_node() {
    const client = await createClient({url: 'redis://redis'}).on('error', ignore).connect();
    return () => client.incr('writes');
  },
};

const writers = new Map();
for (const [name, open] of Object.entries(configurations)) {
  if (!chosen.includes(name)) continue;
  const write = await open();
  while (await write().then(() => false, error => (console.error(name, error.message), true))) await sleep(1000);
  writers.set(`/${name}`, limited(write));
}

createServer({keepAliveTimeout: 600_000}, (request, response) => {
  const write = writers.get(request.url);
  if (!write) return response.writeHead(404).end();
  write().then(() => response.end('ok'), error => Object.assign(response, {statusCode: 503}).end(String(error)));
}).listen(Number(port), '0.0.0.0');

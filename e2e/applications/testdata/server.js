// The application on the HTTP server of Node.js. README.md describes it.
const fs = require('node:fs');
const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');

const { PORT, SITE, STATE, WEBSOCKETS } = process.env;

// begin records a request's execution, and returns its query.
function begin(request) {
  const query = new URL(request.url, 'http://localhost').searchParams;
  fs.appendFileSync(`${STATE}/executions`, `${query.get('id')}\n`);
  return query;
}

// databaseWorks waits while the database hangs.
async function databaseWorks() {
  for (;;) {
    const state = fs.readFileSync(`${STATE}/database`, 'utf8');
    if (state !== 'hung') {
      return state === 'up';
    }
    await sleep(200);
  }
}

async function respond(request, response) {
  const query = begin(request);
  response.setHeader('X-Site', SITE);
  if (!query.has('cached') && !(await databaseWorks())) {
    response.statusCode = 500;
    response.end();
    return;
  }
  response.statusCode = Number(query.get('status'));
  let left = Number(query.get('ms'));
  while (query.has('stream') && left > 1000) {
    response.write('more\n');
    await sleep(1000);
    left -= 1000;
  }
  await sleep(left);
  response.end('done\n');
}

const server = http.createServer((request, response) => {
  request.on('end', () => respond(request, response));
  request.resume();
});

if (WEBSOCKETS) {
  const { WebSocketServer } = require('ws');
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    begin(request);
    socket.on('error', console.error);
    socket.on('message', () => socket.send(SITE));
  });
}

server.listen(Number(PORT), '127.0.0.1');

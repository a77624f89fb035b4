// A federation of one node, as an operator raises it by hand, for tests that need more of it than its page.

import { execFile, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer, type AddressInfo, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

const hanse = '../bin/hanse'
const run = promisify(execFile)

export interface Node {
  /** origin is the REST API's address. */
  origin: string
  /** folder is for files of the test; it is removed with the node. */
  folder: string
  /** admin runs a command as the node's admin. */
  admin: (...command: string[]) => Promise<void>
  stop: () => Promise<void>
}

export async function raise(...more: string[]): Promise<Node> {
  const folder = await mkdtemp(join(tmpdir(), 'hanse-ui-'))
  const data = join(folder, 'data')
  const [grpc, rest, raft, gossip, health] = (await freePorts(5)).map(port => `127.0.0.1:${port}`) as [string, string, string, string, string]
  const flags = [
    '--data-dir', data, '--name', 'node', '--region', 'eu',
    '--listen', grpc, '--rest-listen', rest, '--raft-listen', raft, '--gossip-listen', gossip, '--health-listen', health,
  ]
  const keys = ['--operator-token-file', join(folder, 'operator.token'), '--root-key-file', join(folder, 'root.key')]
  await run(hanse, ['server', 'init', '--federation', 'certificate.test', ...keys, ...flags])
  const server = spawn(hanse, ['server', '--log-level', 'error', ...flags, ...more], { stdio: ['ignore', 'ignore', 'inherit'] })
  const ended = new Promise<void>(resolve => server.once('exit', () => resolve()))
  return {
    origin: `https://${rest}`,
    folder,
    admin: async (...command) => void (await run(hanse, ['--socket', join(data, 'admin.sock'), ...command])),
    stop: async () => {
      server.kill()
      await ended
      await rm(folder, { recursive: true })
    },
  }
}

/** freePorts holds all ports until it has them, so that none comes twice. */
async function freePorts(n: number): Promise<number[]> {
  const held = await Promise.all(
    Array.from({ length: n }, () => new Promise<Server>(resolve => {
      const server = createServer().listen(0, '127.0.0.1', () => resolve(server))
    })),
  )
  const ports = held.map(server => (server.address() as AddressInfo).port)
  await Promise.all(held.map(server => new Promise(resolve => server.close(resolve))))
  return ports
}

/**
 * Runs three nodes on this machine, and a webhook that prints what it receives. Like systemd or Kubernetes, it restarts
 * a node that exits, so stopping a node deploys the current source.
 */
import { spawn } from "node:child_process"
import { hash } from "node:crypto"
import { once } from "node:events"
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

const nodes = [
  { id: "n1", raftPort: 7401, httpPort: 8401 },
  { id: "n2", raftPort: 7402, httpPort: 8402 },
  { id: "n3", raftPort: 7403, httpPort: 8403 }
]
const webhookPort = 8400

// Keep supervising if the reader of the output exits.
for (const output of [process.stdout, process.stderr]) output.on("error", () => {})

const shutdown = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => shutdown.abort())

/** Names the build after its source, so that a restarted node notices an edited constant. */
const buildName = () => {
  const files = globSync("**/*.ts", { cwd: import.meta.dirname }).sort()
  return hash("sha256", files.map((file) => readFileSync(join(import.meta.dirname, file), "utf8")).join()).slice(0, 8)
}

const supervise = async ({ httpPort, id }: typeof nodes[number]) => {
  while (!shutdown.signal.aborted) {
    const env = {
      ...process.env,
      RAFT_ID: id,
      RAFT_MEMBERS: nodes.map((node) => `${node.id}=127.0.0.1:${node.raftPort}`).join(","),
      RAFT_DIRECTORY: `.data/${id}`,
      RAFT_ATTRIBUTES: `version=${buildName()}`,
      HOST: "127.0.0.1",
      PORT: `${httpPort}`,
      WEBHOOK_URL: `http://127.0.0.1:${webhookPort}`
    }
    const child = spawn(process.execPath, [join(import.meta.dirname, "node.ts")], { env, stdio: "inherit" })
    const stop = () => child.kill()
    shutdown.signal.addEventListener("abort", stop)
    writeFileSync(`.data/${id}.pid`, `${child.pid}\n`)
    await once(child, "exit")
    rmSync(`.data/${id}.pid`, { force: true })
    shutdown.signal.removeEventListener("abort", stop)
    await sleep(500)
  }
}

const webhook = createServer((request, response) => {
  text(request).then(
    (body) => process.stdout.write(`webhook: ${body}\n`, () => response.end()),
    () => response.destroy()
  )
})

await once(webhook.listen(webhookPort, "127.0.0.1"), "listening")
mkdirSync(".data", { recursive: true })
await Promise.all(nodes.map(supervise))
webhook.close()

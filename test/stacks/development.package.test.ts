/** Edits an installed application with SQL, jobs and a typed service while a development server runs it. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Installation from "../install/Installation.ts"
import * as Application from "./Application.ts"

const node = `
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as DrizzlePromise from "@effect-raft/sql/DrizzlePromise"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core"
import { Console, Cron, Effect, Layer, Schema } from "effect"
import { QueueWorker, Replicated, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import "./drizzle/meta/_journal.json" with { type: "json" }

const users = sqliteTable("users", { id: integer().primaryKey(), name: text() })

class Billing extends Replicated.Service()("app/Billing", {
  state: Schema.Int,
  commands: { Charge: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {}
const billing = Billing.toLayer(0, { Charge: (total) => [total + 100, total + 100] })

const instance = crypto.randomUUID()
console.log("evaluated", instance)
const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
const workers = Layer.mergeAll(
  QueueWorker.make({ queue: mails, execute: (name) => Console.log("mailed", name, instance) }),
  ReplicatedCron.make({ name: "tick", cron: Cron.parseUnsafe("* * * * * *"), execute: Console.log("tick", instance) })
)
const node = RaftNode.layer([billing, Sql.service()], {
  directory: "data",
  migrate: DrizzlePromise.migrate({ migrationsFolder: "drizzle" })
})
const runtime = RaftNode.runtime("app", workers.pipe(Layer.provideMerge(SqlQueue.layer()), Layer.provideMerge(node)))
RaftNode.disposeBeforeExit(runtime)

export const signUp = async (name) => {
  const [db, queue] = await runtime.runPromise(Effect.all([DrizzlePromise.make(), mails]))
  await db.transaction(async (tx) => {
    await tx.insert(users).values({ name })
    await DrizzlePromise.runEffect(tx, queue.offer(name))
  })
  const total = await runtime.runPromise(Billing.use((client) => client.Charge()))
  return { total, user: await db.get("SELECT * FROM users ORDER BY id DESC") }
}
`

const server = `
import { createServer } from "node:http"
import { signUp } from "./node.js"

const server = createServer(async (request, response) => {
  response.end(JSON.stringify(await signUp(request.url.slice(1))))
}).listen(0, "127.0.0.1", () => console.log("http://127.0.0.1:" + server.address().port))
`

const viteConfig = `
const configureServer = (server) => {
  server.middlewares.use((request, response, next) =>
    server.ssrLoadModule("/node.js")
      .then(({ signUp }) => signUp(request.url.slice(1)))
      .then((result) => response.end(JSON.stringify(result)), next)
  )
}
export default { server: { host: "127.0.0.1", port: 0 }, plugins: [{ name: "api", configureServer }] }
`

const statements = [
  "CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT)",
  "ALTER TABLE users ADD plan DEFAULT 'free'"
]

/** The files that `drizzle-kit generate` writes for a migration. */
const migration = (index: number) => ({
  [`drizzle/${index}.sql`]: statements[index]!,
  "drizzle/meta/_journal.json": JSON.stringify({
    entries: statements.slice(0, index + 1).map((_, idx) => ({ idx, when: idx + 1, tag: `${idx}`, breakpoints: true }))
  })
})

const steps = [
  { edit: undefined, total: 100, user: { id: 1, name: "Ada" } },
  { edit: { "node.js": node.replaceAll("+ 100", "+ 120") }, total: 220, user: { id: 2, name: "Grace" } },
  { edit: migration(1), total: 340, user: { id: 3, name: "Edsger", plan: "free" } }
]

const address = /http:\/\/127\.0\.0\.1:\d+/g

const servers = [
  { tool: "vite", args: [], reloaded: /reload/ },
  { tool: "nodemon", args: ["server.js"], reloaded: /http:/ }
]

describe("a development server", () => {
  it.live.each(servers)(
    "$tool applies an edited handler and a new migration, and stops the old node",
    (each) =>
      Effect.gen(function*() {
        const directory = yield* Installation.application
        Application.write(directory, {
          "node.js": node,
          "server.js": server,
          "vite.config.js": viteConfig,
          ...migration(0)
        })
        const started = yield* Application.start(directory, [each.tool, ...each.args])
        const { awaitOutput, eventually, output, terminate } = started
        const instances = () => output().match(/(?<=evaluated )\S+/g) ?? []

        for (const { edit, ...expected } of steps) {
          const { length } = output()
          if (edit !== undefined) Application.write(directory, edit)
          yield* eventually(
            "the server has loaded the application",
            () =>
              edit === undefined ? assert.match(output(), /http:/) : assert.match(output().slice(length), each.reloaded)
          )
          const response = yield* Effect.promise(() =>
            fetch(`${output().match(address)?.at(-1)}/${expected.user.name}`)
          )
          assert.strictEqual(yield* Effect.promise(() => response.text()), JSON.stringify(expected), output())

          const [current, answered] = [instances().at(-1), output().length]
          yield* awaitOutput(`mailed ${expected.user.name} ${current}`)
          // Three ticks also outlast the deferred write of the node's history, which must not cause a restart.
          const ticks = () => output().slice(answered).match(/(?<=^tick )\S+/gm) ?? []
          yield* eventually("there are three ticks", () => assert.isAtLeast(ticks().length, 3))
          assert.deepStrictEqual([...new Set(ticks())], [current], output())
        }
        assert.lengthOf(instances(), steps.length, output())
        assert.notMatch(output(), /ERROR|in use/)
        if (each.tool !== "vite") return
        yield* terminate
        assert.lengthOf(Application.historyOf(directory).match(/"stopped"/g) ?? [], steps.length, output())
      })
  )
})

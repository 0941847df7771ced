/** Starts each entry point, for `olderNode.system.test.ts`. Prints the exit code and the message of each failure. */
import * as RaftNode from "@effect-raft/node/RaftNode"
import * as Sql from "@effect-raft/sql"
import * as SqlFile from "@effect-raft/sql/SqlFile"
import { Cause, Effect, Exit, Layer } from "effect"
import { Locks, MemoryNetwork, Operator, Raft, Replicated } from "effect-raft"
import { join } from "node:path"

const [directory = ""] = process.argv.slice(2)
const members = [{ id: "n1", address: "n1" }]
const network = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())

const report = <A, E>(name: string, start: Effect.Effect<A, E>) =>
  Effect.map(Effect.exit(start), (exit) => {
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    Raft.teardown(exit, (code) => console.log(`${name}: ${code} ${error instanceof Error ? error.message : ""}`))
  })

const build = <A, E>(layer: Layer.Layer<A, E>) => Effect.scoped(Layer.build(layer))

await Effect.runPromise(Effect.all([
  report("node", build(RaftNode.layer([Locks.layer], { id: "n1", directory, listen: "127.0.0.1:0" }))),
  report("SQL node", build(RaftNode.layer([Sql.service()], { id: "n1", directory, listen: "127.0.0.1:0" }))),
  report("client", build(Layer.provide(Replicated.client([Locks.Locks], { members }), network))),
  report("SQL client", build(Sql.layerHttp({ urls: ["http://n1.invalid/sql"] }))),
  report("operator", Effect.provide(Effect.scoped(Operator.connect({ members })), network)),
  report("import", SqlFile.importFile(join(directory, "app.db"), { file: join(directory, "app.backup") }))
]))

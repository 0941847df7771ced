/**
 * One of two members in the working directory, with a migration step: `FetchingMember.ts ID serve|sell|fetch`. `serve`
 * runs until it is killed, and the other roles print the state and stop. With `fetch`, the service lacks the command
 * that `sell` has logged, so the member must fetch its peer's state. It runs on 0.10.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Effect, Layer, Logger, Schema } from "effect"
import { Migration, RaftConfig, Replicated } from "effect-raft"
import { printResult } from "./printResult.ts"

const [id = "", role = ""] = process.argv.slice(2)

const definition = {
  state: Schema.Struct({ cents: Schema.Int }),
  queries: { Cents: Replicated.query({ success: Schema.Int }) }
}
const commands = { Sell: Replicated.command({}) }
class Till extends Replicated.Service<Till>()("app/Till", { ...definition, commands }) {}
class Closed extends Replicated.Service<Closed>()("app/Till", { ...definition, commands: {} }) {}

const Cents = ({ cents }: { readonly cents: number }) => cents
const migrations = [Migration.set("cents", Schema.Int, { row: { cents: Schema.Int } }, (row) => 100 * Cents(row))]

const members = ["n1", "n2"].map((each) => ({ id: each, address: `unix:${each}.sock` }))
const options = { id, members, directory: id, listen: `unix:${id}.sock` }

const print = (cents: number) => printResult(cents, false)

const fetch = () => {
  const node = RaftNode.layer([Closed.toLayer({ cents: 0 }, { Cents }, { migrations })], options)
  return Effect.provide(Effect.flatMap(Closed.use((till) => till.Cents()), print), node)
}

const run = () => {
  const layer = Till.toLayer(
    { cents: 0 },
    { Sell: ({ cents }) => [{ cents: cents + 500 }, undefined], Cents },
    { migrations }
  )
  const sell = Effect.flatMap(Till.use((till) => Effect.andThen(till.Sell(), till.Cents())), print)
  return Effect.provide(role === "sell" ? sell : Effect.never, RaftNode.layer([layer], options))
}

const settings = Layer.merge(RaftConfig.layer({ requestTimeout: 60_000 }), Layer.succeed(Logger.LogToStderr, true))
await Effect.runPromise(Effect.provide(role === "fetch" ? fetch() : run(), settings))

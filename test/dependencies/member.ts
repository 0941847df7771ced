/**
 * The process of a member: `node member.ts MODULE DIRECTORY`. The module exports the `layer` of a typed service, and
 * `actions`. The parent process calls an action by its name, and gets its result as JSON.
 */
import { RaftNode } from "@effect-raft/node"
import { Cause, Effect, Layer, ManagedRuntime } from "effect"
import { Raft, RaftConfig } from "effect-raft"

const [module = "", directory = "", config = ""] = process.argv.slice(2)
const { actions, layer } = await import(module)

const runtime = ManagedRuntime.make(
  Layer.provide(RaftNode.layer([layer], { directory }), RaftConfig.layer(JSON.parse(config)))
)

const all = {
  ...actions,
  ready: () => Raft.ready,
  snapshot: () => Raft.Raft.use((raft) => raft.snapshot),
  status: () => Raft.Raft.use((raft) => raft.status)
}

process.on("message", ([action, ...args]: [string, ...Array<unknown>]) => {
  void runtime.runPromiseExit(Effect.suspend(() => all[action](...args))).then((exit) =>
    process.send?.(exit._tag === "Success" ? { value: exit.value } : { failure: Cause.pretty(exit.cause) })
  )
})
process.on("disconnect", () => void runtime.dispose())
await runtime.context()

/** What a release makes of the mistaken `Ledger`. Tests load it with the last release without the seal. */
import { RaftNode } from "@effect-raft/node"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { Effect, Layer, Logger } from "effect"
import { MemoryNetwork } from "effect-raft"
import { Ledger } from "./Ledger.ts"

const calls = [
  ["Set", { name: "ann", amount: 10 }],
  ["Set", { name: "bob", amount: -50 }],
  ["AddInPlace", { name: "ann", amount: 5 }],
  ["AddInPlace", { name: "cay", amount: 1 }],
  ["AddInPlace", { name: "ann", amount: 5 }]
] as const

export const subject = {
  machine: Ledger.layer.machine,
  commands: calls.map(([tag, payload]) => Ledger.encodeCommand(tag, payload)),
  queries: [{ tag: "Show", payload: {} }]
}

export const record = () => Effect.runPromise(Effect.provide(StateMachineTest.record(subject), Logger.layer([])))

export const write = (directory: string) => {
  const transport = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())
  const node = RaftNode.layer([Ledger.layer], { directory, transport, exitOnFatal: false })
  return Ledger.use((ledger) => Effect.forEach(calls, ([tag, payload]) => Effect.ignore(ledger[tag](payload)))).pipe(
    Effect.provide(Layer.provide(node, Logger.layer([]))),
    Effect.runPromise
  )
}
